/** Generates the configuration reference from the table of settings. */
import assert from 'node:assert/strict';
import { formatEffectiveConfig } from '../../src/settings/effective-config.ts';
import { environmentVariableOf, type Setting } from '../../src/settings/setting.ts';
import { resolveSettings } from '../../src/settings/resolve-settings.ts';
import { ALL_SETTINGS, START_SETTINGS } from '../../src/settings/start-settings.ts';

/** The settings that most people need, and when they need each. */
const COMMON_SETTINGS: Readonly<Record<string, string>> = {
  data: 'Choose the data directory.',
  port: 'Choose the port for clients.',
  bind: 'Accept clients from other machines. This also needs a password.',
  'requirepass-file': 'Require a [password](../operating/security.md#users).',
  memory: 'Give the node more [RAM](../operating/install.md#memory) for its caches.',
  maxmemory: 'Limit the data on disk, for a [cache](../using/cache.md).',
  'maxmemory-policy': 'Evict keys above that limit.',
  peers: 'List the first members of a [ring](../operating/deploy.md), together with `node` and `bootstrap`.',
  'http-port': 'Serve [HTTP](../using/http.md) and the [live page](../operating/live-page.md).',
  'metrics-port': 'Serve [metrics and health checks](../operating/monitoring.md).',
};

const SOURCES = `
The rest of this page is the complete list, generated from the table of settings in the code. There is separate advice on
[tuning the storage engine](../operating/install.md#tuning-the-storage-engine).

## Giving a setting

| source | example | notes |
|---|---|---|
| flag | \`--max-connections 500\` | switches take no value: \`--salvage\`, \`--no-salvage\` |
| environment | \`TORC_MAX_CONNECTIONS=500\` | switches are \`true\` or \`false\`; an empty variable counts as unset |
| file, \`--config torc.toml\` | \`max-connections = 500\` | [TOML](https://toml.io) in UTF-8 or UTF-16; \`TORC_CONFIG\` can also name the file |

Flags override the environment, which overrides the file. A [redis.conf](redis-conf.md) and the flags of \`redis-server\`
also work. The node does not start if the file contains an unknown name, or if any value is invalid. The error gives the line and suggests a correction. Unknown \`TORC_\` variables are
ignored, because other programs may use that prefix. A member that is listed in \`peers\` takes its port from that list
and ignores \`TORC_PORT\`, which other commands also read.

\`\`\`
torc start --config torc.toml --config-check    # exit code 0 if the node would start, else 2 and the reason
torc start --config torc.toml --print-config    # the effective settings, with the source of each
\`\`\`

\`--config-check\` also verifies that the data directory belongs to this node, and reads its manifest, tables and log. It
reports damage with the same message as a real start. You can run it before a restart while the node is still up: it
binds no ports, and skips the data of a directory that is in use. The output of \`--print-config\` is a valid
configuration file. It shows \`requirepass\` and \`users\` as \`{ hidden = true }\`, and a node does not start from it until
you fill them in or set them in another way.

In Kubernetes, a service named \`torc\` sets \`TORC_PORT=tcp://10.96.0.12:7379\` in every pod of its namespace, and one
named \`torc-metrics\` sets \`TORC_METRICS_PORT\`. Torc ignores values of this form, because a node may listen on a
different port than its service.

Spaces and quotes around a value are ignored, and choices and size units are not case-sensitive. A switch also accepts
\`yes\`, \`on\` or \`1\`. A size is a number of bytes, or a number with a unit such as \`1.5gb\`, which must be quoted in a
file:

| unit | bytes | same meaning in |
|---|---|---|
| \`kb\` \`mb\` \`gb\` \`tb\` | powers of 1024 | Redis |
| \`Ki\` \`Mi\` \`Gi\` \`Ti\`, \`KiB\` \`MiB\` \`GiB\` \`TiB\` | powers of 1024 | Kubernetes |
| \`k\` \`M\` \`G\` \`T\` | powers of 1000 | Redis and Kubernetes (Docker, Java and systemd read these as powers of 1024) |
`;

export function configurationPage(): string {
  const groups = START_SETTINGS.map(({ title, settings }) => {
    const rows = settings.map(rowOf).join('');
    return `\n## ${title}\n\n| name | default | environment | description |\n|---|---|---|---|\n${rows}`;
  });
  const { resolved } = resolveSettings(ALL_SETTINGS, { flags: new Map(), environment: {}, file: new Map() });
  const file = `\n## As a file\n\n\`\`\`toml\n${formatEffectiveConfig(START_SETTINGS, resolved)}\`\`\`\n`;
  const common = Object.entries(COMMON_SETTINGS).map(([name, purpose]) => {
    const setting = ALL_SETTINGS.find((one) => one.name === name) ?? assert.fail(`there is no setting ${name}`);
    return `| \`${name}\` | ${defaultOf(setting)} | ${purpose} |\n`;
  });
  const begin = '# Configuration\n\nMost people need only these settings of `torc start`:\n\n';
  return `${begin}| name | default | purpose |\n|---|---|---|\n${common.join('')}${SOURCES}${groups.join('')}${file}`;
}

function defaultOf({ defaultValue, valueName }: Setting): string {
  if (typeof defaultValue === 'object') return defaultValue.description;
  return valueName === undefined ? 'off' : (defaultValue ?? '–');
}

function rowOf(setting: Setting): string {
  const { name, about, choices } = setting;
  const text = choices === undefined ? about : `${about} (choices: ${choices.join(', ')})`;
  return `| \`${name}\` | ${defaultOf(setting)} | \`${environmentVariableOf(name)}\` | ${text} |\n`;
}
