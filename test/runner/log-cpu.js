// Adds a line with the test file's CPU seconds to the file that LEDGERHOLD_CPU_LOG names. Linux only.
// This hook runs before the file's own outermost `afterAll`, so a server that stops only there is not counted.
import { appendFileSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { afterAll, expect } from '@jest/globals';

const ROOT = join(import.meta.dirname, '../..');

/** Of this process and its ended children: fields 14 to 17 in proc_pid_stat(5), in hundredths of a second. */
function readCpuSeconds() {
  const fieldsAfterName = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1).split(' ');
  return fieldsAfterName.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

const logFile = process.env.LEDGERHOLD_CPU_LOG;
const secondsAtStart = readCpuSeconds();

afterAll(() => {
  const seconds = readCpuSeconds() - secondsAtStart;
  appendFileSync(logFile, `${seconds.toFixed(1)} ${relative(ROOT, expect.getState().testPath)}\n`);
});
