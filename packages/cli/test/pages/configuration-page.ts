/** The page of settings, made from the table that `torc start` runs on. */
import { printedConfig } from '../../src/settings/printed-config.ts';
import { variableOf, type Setting } from '../../src/settings/setting.ts';
import { settle } from '../../src/settings/settled.ts';
import { ALL_SETTINGS, START_SETTINGS } from '../../src/settings/start-settings.ts';

const BEGIN = `# Configuration

Every setting of \`torc start\`. This page is made from the table of settings, the one that the command runs on
(\`packages/cli/src/settings/start-settings.ts\`), and a test holds it to that. Advice on the settings of the engine:
[limits](limits.md#settings-of-the-engine).

A setting has one name in three places:

| place | form | |
|---|---|---|
| flag | \`--max-connections 500\` | switches have no value: \`--salvage\`, \`--no-salvage\` |
| environment | \`TORC_MAX_CONNECTIONS=500\` | switches are \`true\` or \`false\`; an empty variable is one that is not set |
| file, \`--config torc.toml\` | \`max-connections = 500\` | [TOML](https://toml.io), in UTF-8 or UTF-16; \`TORC_CONFIG\` names it, too |

A flag wins over the environment, the environment over the file, the file over the default. A name in the file that is no setting, and a value
that makes no sense anywhere, keep the node from starting; the message names the line, and what may have been meant. The port of a member of a ring
stands in \`peers\`; \`TORC_PORT\`, which other commands read, too, is passed over there.

\`\`\`
torc start --config torc.toml --config-check    # would it start so? Exit code 0, or 2 and why not
torc start --config torc.toml --print-config    # the settings in force, and where each comes from
\`\`\`

\`--config-check\` also looks whether the directory is one that this node may have, and reads manifest, tables and log as a start does: a damaged
directory is refused in the same words. It leaves ports alone, and the data while a node has them, so it can be asked beside the node that is to be
started anew. The output of \`--print-config\` is such a file.

In Kubernetes a service named \`torc\` sets \`TORC_PORT=tcp://10.96.0.12:7379\` in every pod beside it, and \`torc-metrics\` sets \`TORC_METRICS_PORT\`. Such values
are passed over: a node may listen on another port than its service.

Letter case, spaces and quotes around a value do not matter; a switch may also be \`yes\`, \`on\` or \`1\`. Sizes are bytes, or a number with a unit, such as \`1.5gb\`;
in a file they are quoted then:

| unit | bytes | also in |
|---|---|---|
| \`kb\` \`mb\` \`gb\` \`tb\` | powers of 1024 | Redis |
| \`Ki\` \`Mi\` \`Gi\` \`Ti\`, \`KiB\` \`MiB\` \`GiB\` \`TiB\` | powers of 1024 | Kubernetes |
| \`k\` \`M\` \`G\` \`T\` | powers of 1000 | Redis, Kubernetes; Docker, Java and systemd mean powers of 1024 |
`;

export function configurationPage(): string {
  const groups = START_SETTINGS.map(({ title, settings }) => {
    const rows = settings.map(rowOf).join('');
    return `\n## ${title}\n\n| name | default | environment | |\n|---|---|---|---|\n${rows}`;
  });
  const { settled } = settle(ALL_SETTINGS, { flags: new Map(), environment: {}, file: new Map() });
  const file = `\n## As a file\n\n\`\`\`toml\n${printedConfig(START_SETTINGS, settled)}\`\`\`\n`;
  return `${BEGIN}${groups.join('')}${file}`;
}

function rowOf({ name, about, usual, choices, takes }: Setting): string {
  const says = typeof usual === 'object' ? usual.says : takes === undefined ? 'off' : (usual ?? '–');
  const text = choices === undefined ? about : `${about}: ${choices.join(', ')}`;
  return `| \`${name}\` | ${says} | \`${variableOf(name)}\` | ${text} |\n`;
}
