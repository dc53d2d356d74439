/** Parses benchmark arguments strictly, so that a typo cannot silently measure something else. */

export function parseList(text: string): readonly string[] {
  return text.split(',').map((item) => item.trim());
}

export function parseNumber(name: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (text.trim() !== '' && value >= min && value <= max) return value;
  throw new Error(`${name} has to be a number from ${min} to ${max}, not "${text}"`);
}

export function parseInteger(name: string, text: string, min: number, max: number): number {
  const value = parseNumber(name, text, min, max);
  if (Number.isInteger(value)) return value;
  throw new Error(`${name} has to be a whole number, not "${text}"`);
}

/** Returns the names listed in `text`, in report order, or all names if the option was omitted. */
export function parseChoices<Name extends string>(
  option: string,
  text: string | undefined,
  known: readonly Name[],
): readonly Name[] {
  if (text === undefined) return known;
  const asked = parseList(text);
  const unknown = asked.find((name) => !known.some((one) => one === name));
  if (unknown !== undefined) throw new Error(`${option} knows ${known.join(', ')}, not "${unknown}"`);
  return known.filter((name) => asked.includes(name));
}
