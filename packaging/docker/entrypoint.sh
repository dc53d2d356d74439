#!/bin/sh
# The entry point of the image. It runs torc, and also accepts the command lines and variables of Redis's images:
#
#   redis-server [FILE] [FLAG...]    the first word is optional; the script is also linked under that name
#   VALKEY_EXTRA_FLAGS, REDIS_EXTRA_FLAGS, REDIS_ARGS
#   REDIS_PASSWORD, and the others in packages/cli/src/redis-conf/image-variables.ts
#
# The option -f keeps the shell from expanding wildcards in these flags, such as the ACL rule ~*.
set -euf

case ${0##*/} in redis-server | valkey-server) set -- redis-server "$@" ;; esac

# Outside the image, REDIS_PASSWORD usually belongs to a client, so torc reads it only on request.
export TORC_USE_REDIS_PASSWORD=1

# Split at spaces where it is used, as in the other images.
extra_flags="${REDIS_ARGS-} ${REDIS_EXTRA_FLAGS-} ${VALKEY_EXTRA_FLAGS-}"

# Other images read these files without being told to. Ignoring one could drop a password.
reject_unnamed_files() {
  for file in /redis-stack.conf "${REDIS_OVERRIDES_FILE-}" "${VALKEY_OVERRIDES_FILE-}" \
    /opt/bitnami/redis/mounted-etc/redis.conf /opt/bitnami/redis/mounted-etc/overrides.conf \
    /opt/bitnami/valkey/mounted-etc/valkey.conf /opt/bitnami/valkey/mounted-etc/overrides.conf; do
    case "$*" in *"$file"*) continue ;; esac
    [ -f "$file" ] || continue
    echo "error: $file is read only if the command names it: run redis-server $file, or add --include $file" >&2
    exit 2
  done
}

case ${1-} in
  start)
    set -- "$@" $extra_flags
    reject_unnamed_files "$@"
    exec torc "$@"
    ;;
  redis-server | valkey-server) shift ;;
  -h | --help | -v | -V | --version) exec torc "$@" ;;
  -* | *.conf) ;;
  sh | bash | /*) exec "$@" ;;
  *) exec torc "$@" ;;
esac

set -- "$@" $extra_flags
reject_unnamed_files "$@"
cd /data
# Ignore `daemonize yes` in the file, because the container stops when its first process exits.
export TORC_DAEMONIZE=no
case ${1:--} in
  # An empty file selects Redis's default port and addresses.
  -*) set -- /dev/null "$@" ;;
  # Unset the image's own TORC_DATA, which would override the file's `dir`. /etc/torc.toml still defaults to /data.
  *) [ "${TORC_DATA-} ${TORC_CONFIG-}" != '/data /etc/torc.toml' ] || unset TORC_DATA ;;
esac
exec torc start "$@"
