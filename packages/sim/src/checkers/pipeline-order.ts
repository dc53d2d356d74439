/**
 * Checks that a pipeline took effect in order. The pipeline is the only writer of its keys, so running its commands one
 * after another on a model gives the replies that it must get, and the only states that other clients may see.
 */

/** The values of a pipeline's keys. A list is its elements, separated by spaces. An absent key is empty. */
export type ModelValuesByKey = Readonly<Record<string, string>>;

export interface ModelCommand {
  readonly words: readonly string[];
  /** Returns the reply as text, and the keys that the command changes. */
  run(values: ModelValuesByKey): { readonly reply: string; readonly changes?: ModelValuesByKey };
}

/** Commands of one connection, and the replies that have arrived. */
export interface CommandsAndReplies {
  readonly commands: readonly ModelCommand[];
  readonly replies: readonly string[];
}

export interface PipelineOrderVerdict {
  readonly violation: string | undefined;
  /** False if a command had an unknown outcome. Only the replies before that command have then been checked. */
  readonly isComplete: boolean;
}

/** Each of the `readers` has sent only reads. `last` is a reader that began after the writer's last reply. */
export function checkPipelineOrder(
  writer: CommandsAndReplies,
  readers: readonly CommandsAndReplies[],
  last: CommandsAndReplies,
): PipelineOrderVerdict {
  const states: ModelValuesByKey[] = [{}];
  for (const [at, command] of writer.commands.entries()) {
    const reply = writer.replies[at];
    if (isUnknownOutcome(reply)) return { violation: undefined, isComplete: false };
    if (isRejection(reply)) continue;
    const values = states.at(-1) as ModelValuesByKey;
    const expected = command.run(values);
    if (reply !== expected.reply) {
      const violation = `command ${at}, ${textOf(command)}, answered "${reply}" instead of "${expected.reply}"`;
      return { violation, isComplete: true };
    }
    states.push({ ...values, ...expected.changes });
  }
  const violations = [...readers.map((reader) => checkReader(reader, states)), checkReader(last, states.slice(-1))];
  return { violation: violations.find((violation) => violation !== undefined), isComplete: true };
}

export function isUnknownOutcome(reply: string | undefined): reply is undefined {
  return reply === undefined || reply.startsWith('UNKNOWN');
}

function isRejection(reply: string): boolean {
  return reply.startsWith('UNAVAILABLE') || reply.startsWith('OOM');
}

/** Each read must see one of the states, and no earlier state than the read before it. */
function checkReader(
  { commands, replies }: CommandsAndReplies,
  states: readonly ModelValuesByKey[],
): string | undefined {
  let earliest = 0;
  for (const [at, command] of commands.entries()) {
    const reply = replies[at];
    if (isUnknownOutcome(reply) || isRejection(reply)) continue;
    while (earliest < states.length && command.run(states[earliest] as ModelValuesByKey).reply !== reply) earliest += 1;
    if (earliest === states.length) return `a reader's command ${at}, ${textOf(command)}, saw "${reply}" out of order`;
  }
  return undefined;
}

function textOf({ words }: ModelCommand): string {
  return words.join(' ');
}
