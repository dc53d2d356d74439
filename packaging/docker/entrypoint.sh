#!/bin/sh
# The entry point of the image. It runs torc, and also accepts the command lines and passwords of Redis's images:
#
#   redis-server [FILE] [FLAG...]    the first word is optional; the script is also linked under that name
#   REDIS_PASSWORD, REDIS_PASSWORD_FILE
set -eu

case ${0##*/} in redis-server | valkey-server) set -- redis-server "$@" ;; esac

# Outside the image, REDIS_PASSWORD usually belongs to a client, so torc reads it only on request.
export TORC_USE_REDIS_PASSWORD=1

case ${1-} in
  redis-server | valkey-server) shift ;;
  -h | --help | -v | -V | --version) exec torc "$@" ;;
  -* | *.conf) ;;
  sh | bash | /*) exec "$@" ;;
  *) exec torc "$@" ;;
esac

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
