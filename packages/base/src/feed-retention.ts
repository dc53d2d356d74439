/** The retention of a change feed for which the user has named none. */

export const DEFAULT_FEED_KEEP_SECONDS = 86_400;

/**
 * The retention of the feeds that `torc backup follow` starts. The extra second marks them as the follower's in the
 * store itself, so they can be told from the user's feeds even after the location has been deleted.
 */
export const FOLLOWER_FEED_KEEP_SECONDS: number = DEFAULT_FEED_KEEP_SECONDS + 1;
