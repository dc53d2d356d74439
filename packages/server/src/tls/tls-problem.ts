/** Why a handshake failed, for a line of the log about the other side. */
import { codeOf } from '../process/error-code.ts';

const PROBLEMS: readonly (readonly [codes: RegExp, text: string])[] = [
  [/^CERT_HAS_EXPIRED$/, 'its certificate has expired'],
  [/^CERT_NOT_YET_VALID$/, 'its certificate is not valid yet: compare the clocks'],
  [
    /^UNABLE_TO_|SELF_SIGNED|^CERT_SIGNATURE_FAILURE$/,
    'its certificate is from no authority in tls-ca-cert-file, or for a peer in tls-cluster-ca-cert-file',
  ],
  [/^INVALID_PURPOSE$/, 'its certificate is not made out for this end of a connection'],
  [/WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH_TOO_LONG/, 'it does not speak TLS'],
  [/UNSUPPORTED_PROTOCOL|PROTOCOL_VERSION/, 'its version of TLS is too old'],
  [/ALERT_(UNKNOWN_CA|BAD_CERT|CERTIFICATE)/, 'it does not accept the certificate of this node'],
  [/^(ECONNRESET|EPIPE)$/, 'it did not finish its handshake'],
];

/** The runtime gives the code alone as the `authorizationError` of a socket. */
export function tlsProblem(error: Error | string): string {
  const code = typeof error === 'string' ? error : codeOf(error);
  return PROBLEMS.find(([codes]) => codes.test(code))?.[1] ?? `its handshake failed with ${code || 'an unknown error'}`;
}
