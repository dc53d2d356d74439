/**
 * The limits on index definitions, queries and results. Exceeding one is an error, unless its comment says otherwise.
 */

/** A field's number is one byte in rows and terms. */
export const MAX_FIELDS = 256;
export const MAX_DIMENSIONS = 32_768;
/** Every node keeps every definition in memory. */
export const MAX_DEFINITION_BYTES: number = 64 * 1024;
/** A larger row is stored as a pending row. */
export const MAX_ROW_BYTES: number = 1024 * 1024;
/** A row that a search derives for itself may be larger than a stored one. */
export const MAX_DERIVED_ROW_BYTES: number = 64 * 1024 * 1024;
/** Testing and scoring a row cannot pause. Reading one entry is a step, and testing it with a pattern several. */
export const MAX_ROW_STEPS: number = 2 ** 25;
/** Maximum number of matching words in one row that TF-IDF sorts by position. */
export const MAX_SCORED_POSITIONS: number = 2 ** 20;
/** Converting a word, tag or sort value to lower case cannot pause, and is slow unless it is ASCII. */
export const MAX_FOLDED_BYTES: number = 1024 * 1024;

/** Maximum size of a query or an expression. A parameter counts each time that it is used. */
export const MAX_QUERY_BYTES: number = 1024 * 1024;
/** Maximum number of words, tags and ranges in a query, and of operands in an expression. */
export const MAX_CLAUSES = 4096;
export const MAX_NESTING = 64;
/** Maximum number of steps in an aggregation, and of the properties that a request loads, computes or returns. */
export const MAX_PROPERTIES = 1024;

/** Maximum offset + limit, number of neighbours, and number of groups. */
export const MAX_RESULTS = 100_000;
/** Maximum estimated memory of the records or groups in one step of a request. */
export const MAX_RESULT_BYTES: number = 64 * 1024 * 1024;
export const MAX_TIMEOUT_MS = 60_000;
