/** Maximum length of a connection name. */
export const MAX_NAME_BYTES = 256;

/** Whether CLIENT SETNAME and HELLO SETNAME accept the name: printable ASCII without spaces, as in Redis. */
export function isClientName(name: string): boolean {
  return name.length <= MAX_NAME_BYTES && /^[!-~]*$/.test(name) && !name.includes('\\x');
}

export const INVALID_NAME_ERROR = 'ERR Client names cannot contain spaces, newlines or special characters.';
