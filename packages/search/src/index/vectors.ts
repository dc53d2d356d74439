/**
 * Vectors of six element types, and the distances between them. A stored vector is its Euclidean norm as an f64, and
 * then its elements as the client sent them, little-endian. With the norm, a cosine costs only one inner product.
 *
 * A vector is first copied into an aligned array of floats. The loops then see at most two kinds of array, which V8
 * compiles to plain loads, and the copy costs far less than the arithmetic.
 */
import { bulkMemory } from '@torc/base/bulk-memory';
import { readF64, writeF64 } from '@torc/base/bytes';
import { MAX_DIMENSIONS } from '../limits.ts';

export const VECTOR_TYPES = ['FLOAT32', 'FLOAT64', 'FLOAT16', 'BFLOAT16', 'INT8', 'UINT8'] as const;
export const METRICS = ['L2', 'IP', 'COSINE'] as const;

export interface VectorSpace {
  readonly type: (typeof VECTOR_TYPES)[number];
  readonly dimensions: number;
  readonly metric: (typeof METRICS)[number];
}

/** Returns the distance from a fixed vector to the stored vector that begins at `start`. */
export type DistanceFunction = (bytes: Uint8Array, start: number) => number;

type Floats = Float32Array | Float64Array;

const NORM_BYTES = 8;

const scratch = new Uint8Array(8 * MAX_DIMENSIONS);
const ELEMENTS = {
  FLOAT32: new Float32Array(scratch.buffer),
  FLOAT64: new Float64Array(scratch.buffer),
  FLOAT16: new Float16Array(scratch.buffer),
  BFLOAT16: new Uint16Array(scratch.buffer),
  INT8: new Int8Array(scratch.buffer),
  UINT8: scratch,
};
/** Every element of the four narrow types is exact as a 32-bit float. */
const widened = new Float32Array(MAX_DIMENSIONS);
const widenedBits = new Uint32Array(widened.buffer);

export function vectorBytes({ type, dimensions }: VectorSpace): number {
  return dimensions * ELEMENTS[type].BYTES_PER_ELEMENT;
}

/** Returns the stored form of a client's vector, or `undefined` if its size is wrong or its norm is not finite. */
export function storedVector(space: VectorSpace, blob: Uint8Array): Uint8Array | undefined {
  if (blob.length !== vectorBytes(space)) return undefined;
  const floats = floatsOf(space, blob, 0);
  const norm = Math.sqrt(innerProduct(floats, floats, space.dimensions));
  if (!Number.isFinite(norm)) return undefined;
  const stored = new Uint8Array(NORM_BYTES + blob.length);
  writeF64(stored, 0, norm);
  stored.set(blob, NORM_BYTES);
  return stored;
}

/** Like `storedVector`, for a parsed JSON array. An integer type accepts only the integers in its range. */
export function storedVectorOfJson(space: VectorSpace, numbers: unknown): Uint8Array | undefined {
  if (!Array.isArray(numbers) || numbers.length !== space.dimensions) return undefined;
  if (!numbers.every((item) => typeof item === 'number')) return undefined;
  const elements = ELEMENTS[space.type];
  elements.set(space.type === 'BFLOAT16' ? numbers.map(bfloat16Bits) : numbers);
  if (space.type.endsWith('INT8') && numbers.some((item, i) => item !== elements[i])) return undefined;
  return storedVector(space, scratch.slice(0, vectorBytes(space)));
}

/** `L2` is the squared distance. `IP` and `COSINE` are 1 minus the similarity, which is 0 for a zero vector. */
export function distanceFrom(space: VectorSpace, stored: Uint8Array): DistanceFunction {
  const { dimensions, metric } = space;
  const origin = floatsOf(space, stored, NORM_BYTES).slice(0, dimensions);
  const originNorm = readF64(stored, 0);
  return (bytes, start) => {
    const other = floatsOf(space, bytes, start + NORM_BYTES);
    if (metric === 'L2') return roundDistance(space, squaredDistance(origin, other, dimensions));
    const product = innerProduct(origin, other, dimensions);
    if (metric === 'IP') return roundDistance(space, 1 - product);
    const norms = originNorm * readF64(bytes, start);
    // Rounding the similarity too puts parallel vectors at a distance of exactly 0.
    return norms === 0 ? 1 : roundDistance(space, 1 - roundDistance(space, product / norms));
  };
}

/** Distances have 32 bits, as in Redis, unless the elements have 64. */
export function roundDistance({ type }: VectorSpace, distance: number): number {
  return type === 'FLOAT64' ? distance : Math.fround(distance);
}

/** The result is valid until the next call, and is longer than the vector. */
function floatsOf(space: VectorSpace, bytes: Uint8Array, start: number): Floats {
  const { type, dimensions } = space;
  const sizeBytes = vectorBytes(space);
  bulkMemory.copy(bytes.subarray(start, start + sizeBytes), scratch.subarray(0, sizeBytes));
  if (type === 'FLOAT32') return ELEMENTS.FLOAT32;
  if (type === 'FLOAT64') return ELEMENTS.FLOAT64;
  if (type === 'BFLOAT16') {
    const halves = ELEMENTS.BFLOAT16;
    for (let i = 0; i < dimensions; i += 1) widenedBits[i] = (halves[i] as number) << 16;
  } else widened.set(ELEMENTS[type].subarray(0, dimensions));
  return widened;
}

/** Returns the upper half of a 32-bit float, rounded to even. */
function bfloat16Bits(value: number): number {
  widened[0] = value;
  const bits = widenedBits[0] as number;
  return (bits + 0x7fff + ((bits >>> 16) & 1)) >>> 16;
}

/** Four independent sums let the processor overlap the additions. */
function innerProduct(a: Floats, b: Floats, length: number): number {
  let sum0 = 0;
  let sum1 = 0;
  let sum2 = 0;
  let sum3 = 0;
  let i = 0;
  for (; i < length - 3; i += 4) {
    sum0 += (a[i] as number) * (b[i] as number);
    sum1 += (a[i + 1] as number) * (b[i + 1] as number);
    sum2 += (a[i + 2] as number) * (b[i + 2] as number);
    sum3 += (a[i + 3] as number) * (b[i + 3] as number);
  }
  for (; i < length; i += 1) sum0 += (a[i] as number) * (b[i] as number);
  return sum0 + sum1 + sum2 + sum3;
}

function squaredDistance(a: Floats, b: Floats, length: number): number {
  let sum0 = 0;
  let sum1 = 0;
  let sum2 = 0;
  let sum3 = 0;
  let i = 0;
  for (; i < length - 3; i += 4) {
    sum0 += square((a[i] as number) - (b[i] as number));
    sum1 += square((a[i + 1] as number) - (b[i + 1] as number));
    sum2 += square((a[i + 2] as number) - (b[i + 2] as number));
    sum3 += square((a[i + 3] as number) - (b[i + 3] as number));
  }
  for (; i < length; i += 1) sum0 += square((a[i] as number) - (b[i] as number));
  return sum0 + sum1 + sum2 + sum3;
}

function square(value: number): number {
  return value * value;
}
