/** Tells from two cursors whether a change feed has run without interruption between them. */
import { decodeFeedCursor } from '@torc/node/feed/feed-page';

/** Unlike a read from the earlier cursor, it does not depend on the feed's retention. */
export function areCursorsOfSameFeed(earlier: string, later: string): boolean {
  const [first, second] = [earlier, later].map(
    (text) => decodeFeedCursor(Uint8Array.fromBase64(text, { alphabet: 'base64url' }))?.ids,
  );
  return first !== undefined && first === second;
}
