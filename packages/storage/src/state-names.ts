/**
 * Names of the numbers that a node keeps in its engine's state. Part of the format, never reused, and so they stand here: the
 * engine makes nothing of them, but the tools that inspect a directory show their names.
 */
export const STATE_STAMP_CEILING = 1;
export const STATE_BOOT = 2;
export const STATE_ACTOR = 3;
/** How far expiry had come when the ceiling was set: stamps run ahead of it after a quick restart. */
export const STATE_WALL_MS = 4;
/** At least the highest stamp that a peer told and that was too far ahead to be taken for time. */
export const STATE_HEARD_STAMP = 5;
/** Where the log ended at a clean stop (`commit-log/clean-end.ts`): in the manifest only, and taken out of it by the next start. */
export const STATE_END_SEGMENT = 6;
export const STATE_END_BYTES = 7;
export const STATE_END_BATCH = 8;
export const STATE_END_CHECKSUM = 9;
/** The first segment of the log that a start leaves where it is, when that is below the floor: `care/kept-log.ts`. In the manifest only. */
export const STATE_KEPT_LOG = 10;
