/** Asks the user for confirmation. */
import process from 'node:process';
import { createInterface } from 'node:readline/promises';

/** Asks a question. Returns `undefined` if standard input is not a terminal, or if the user aborts. */
export async function confirm(question: string): Promise<boolean | undefined> {
  if (!process.stdin.isTTY) return undefined;
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const closed = new Promise<undefined>((resolve) => void terminal.once('close', () => resolve(undefined)));
  // Ctrl-C and Ctrl-D close the interface, and some Node versions then reject the pending question.
  const answer = await Promise.race([terminal.question(`${question} [y/N] `).catch(() => undefined), closed]);
  terminal.close();
  return answer === undefined ? undefined : /^y(es)?$/i.test(answer.trim());
}
