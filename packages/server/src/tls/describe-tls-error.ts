/** Explains a failed TLS handshake for the log. */
import { errorCodeOf } from '../process/error-code.ts';

export const NOT_TLS_PROBLEM = 'the remote side is not using TLS';

const PROBLEMS: readonly (readonly [codes: RegExp, text: string])[] = [
  [/^CERT_HAS_EXPIRED$/, 'the remote certificate has expired'],
  [/^CERT_NOT_YET_VALID$/, 'the remote certificate is not valid yet: check the clocks'],
  [
    /^UNABLE_TO_|SELF_SIGNED|^CERT_SIGNATURE_FAILURE$/,
    'the remote certificate is not signed by a CA in tls-ca-cert-file (clients) or tls-cluster-ca-cert-file (peers)',
  ],
  [/^INVALID_PURPOSE$/, 'the remote certificate lacks the required key usage (client or server)'],
  [/WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH_TOO_LONG/, NOT_TLS_PROBLEM],
  [/UNSUPPORTED_PROTOCOL|PROTOCOL_VERSION/, 'the remote TLS version is too old'],
  [/ALERT_(UNKNOWN_CA|BAD_CERT|CERTIFICATE)/, 'the remote side does not accept the certificate of this node'],
  [/^(ECONNRESET|EPIPE)$/, 'the remote side did not finish the handshake'],
];

/**
 * Describes why a TLS handshake failed. `error` may be a bare error code, because that is what a socket's
 * `authorizationError` holds.
 */
export function describeTlsError(error: Error | string): string {
  const code = typeof error === 'string' ? error : errorCodeOf(error);
  return PROBLEMS.find(([codes]) => codes.test(code))?.[1] ?? `the handshake failed with ${code || 'an unknown error'}`;
}
