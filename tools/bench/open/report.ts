/** Formats the report of the open benchmark. */
import type { Machine } from '../machine.ts';
import { machineText, mebibytesText, rateText, ratioText, renderTable } from '../text.ts';
import type { OpenBenchOptions } from './options.ts';
import type { OpenResult, PhaseResult } from './phases.ts';

/**
 * The memory that a store's process may use beyond the store's memory budget. It allows for the runtime, code and
 * uncollected garbage.
 */
const besideBudgetBytes = 150 * 1024 * 1024;
const longestStallMs = 20;

export function openBenchReport(options: OpenBenchOptions, machine: Machine, result: OpenResult): string {
  const { keys, valueBytes } = options;
  const { fill, afterClose, afterKill, overwriting } = result;
  return [
    `Opening ${keys} keys of ${valueBytes} B: ${mebibytesText(result.userBytes)} of keys and values\n`,
    renderTable(
      ['phase', 'open', 'first answer', 'reads/s', 'memory after', 'most memory'],
      [fill, afterClose, afterKill].map((phase) => phaseRow(phase)),
    ),
    `\nFilled at ${rateText(fill.filled?.opsPerSec ?? 0)} keys a second\n`,
    '\nMemory at its most against the budget and 150 MiB\n',
    renderTable(
      ['', 'phase', 'most memory', 'allowed'],
      [
        ...[fill, afterClose, afterKill].map((phase) => memoryRow(phase.name, phase.memory, options.budgetBytes)),
        memoryRow('overwriting', overwriting.memory, overwriting.budgetBytes),
      ],
    ),
    '\nOverwriting at random, data ten times the budget\n',
    renderTable(['what', 'value'], overwriteRows(result)),
    `\n${machineText(machine, `Torc on ${machine.runtime}`)}`,
  ].join('');
}

function phaseRow({ name, opened, read, rssBytes, memory }: PhaseResult): readonly string[] {
  const fresh = name === 'fill';
  return [
    name,
    `${opened.openMs.toFixed(0)} ms`,
    fresh ? '-' : `${opened.firstGetMs.toFixed(0)} ms`,
    read === undefined ? '-' : rateText(read.opsPerSec),
    mebibytesText(rssBytes),
    mebibytesText(memory.peakRssBytes),
  ];
}

function memoryRow(name: string, memory: PhaseResult['memory'], budgetBytes: number): readonly string[] {
  const allowed = budgetBytes + besideBudgetBytes;
  const met = memory.peakRssBytes <= allowed;
  return [met ? 'met' : 'MISSED', name, mebibytesText(memory.peakRssBytes), mebibytesText(allowed)];
}

function overwriteRows({ overwriting, userBytes }: OpenResult): readonly (readonly string[])[] {
  const { measured, memory, writtenBytes, settledDiskBytes, deviceWrittenBytes, storeWrittenBytes } = overwriting;
  const perByte = (bytes: number | undefined): string =>
    bytes === undefined ? '-' : ratioText(bytes / overwriting.userBytes);
  const ms = (time: number | undefined): string => (time === undefined ? '-' : `${time.toFixed(1)} ms`);
  const judged = (time: number | undefined): string =>
    time === undefined ? '-' : `${ms(time)} (${time <= longestStallMs ? 'met' : 'MISSED'}: ${longestStallMs} ms)`;
  return [
    ['overwrites a second', rateText(measured.opsPerSec)],
    ['bytes written for each byte put, by the store’s own count', perByte(storeWrittenBytes)],
    ['the same by the disk’s account, which counts everybody', perByte(deviceWrittenBytes)],
    ['the same by the kernel’s account, which counts folios', perByte(writtenBytes)],
    ['disk for each byte of data, settled', ratioText(settledDiskBytes / userBytes)],
    ['disk for each byte of data, at its worst', ratioText(memory.seenDiskBytes / userBytes)],
    ['longest stall of the event loop', judged(measured.stallMs)],
    ['the same without waiting for a processor', judged(measured.ownStallMs)],
    ['most processor time of one turn', ms(measured.turnCpuMs)],
  ];
}
