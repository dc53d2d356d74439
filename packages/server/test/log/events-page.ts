/** Generates `docs/reference/events.md` from the event table. */
import { EVENTS, type LogEvent } from '../../src/log/events.ts';

export function eventsPage(): string {
  const rows = Object.entries<LogEvent>(EVENTS).map(([name, { level, text, fields }]) => {
    const shown = Object.entries(fields).map(([field, what]) => `\`${field}\`${what === '' ? '' : `: ${what}`}`);
    return `| \`${name}\` | ${level} | ${text} | ${shown.join('<br>')} |`;
  });
  return `# Events in the log

A node writes its log to standard error, as one JSON object per line, or as readable text with \`--log-format pretty\`.
Each line has \`time\` (UTC), \`level\`, \`event\`, \`msg\` and the fields listed below. Match on \`event\`, which is stable
across versions; the text of \`msg\` may change. In a ring, \`node\` is the name of the member that wrote the line.

\`\`\`
{"level":"warn","time":"2026-01-01T12:30:00.123Z","node":"n1","event":"peer-lost","peer":"n2","msg":"peer is unreachable: …"}
\`\`\`

Field names end with their unit, and a field without a known value is omitted. Events with the field \`untold\` are logged
at most once every ten seconds. The log never contains keys or values. If a node fails to start, it prints the reason as
one line of plain text that begins with \`torc:\`.

The [runbook](../operating/runbook.md) explains how to respond to problems. This page is generated from \`packages/server/src/log/events.ts\`.

| event | level | message | fields |
|---|---|---|---|
${rows.join('\n')}
`;
}
