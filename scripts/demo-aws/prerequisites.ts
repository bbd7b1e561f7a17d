import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { getErrorCode } from '#core/errors.ts';
import { runProgram } from '#io/process/program.ts';
import { findEmulatorBin, ROOT } from '../emulator/emulator.ts';
import { DemoUnavailable } from './errors.ts';

export const PROGRAM = join(ROOT, 'dist/ledgerhold.js');

const OLDEST_PYTHON = readFileSync(join(ROOT, '.python-version'), 'utf8').trim();
const PYTHON_CHECK = `import sys, ensurepip, venv; sys.exit(sys.version_info < (${OLDEST_PYTHON.replace('.', ', ')}))`;
const INSTALL_TIMEOUT_SECONDS = 1200;

const succeeds = async (...argv: readonly string[]): Promise<boolean> =>
  (await runProgram({ argv, environment: process.env })).status === 0;

export async function assertPortFree(port: number): Promise<void> {
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening').catch((error: unknown) => {
    const why = getErrorCode(error) === 'EADDRINUSE' ? 'is in use' : `cannot be used (${getErrorCode(error)})`;
    throw new DemoUnavailable(`port ${port} ${why}`, 'Name another one, or leave out --port to get a free one.');
  });
  await once(server.close(), 'close');
}

export function assertBuilt(): void {
  if (!existsSync(PROGRAM)) throw new DemoUnavailable('ledgerhold is not built', 'Run `npm run build`.');
}

export async function assertProgramsPresent(): Promise<void> {
  assertBuilt();
  if (await succeeds('openssl', 'version')) return;
  throw new DemoUnavailable(
    'openssl is missing; it makes the emulator’s certificate',
    'Install it, and run this again.',
  );
}

/** Resolves to the Python that runs the emulator. Only its installation uses the network, and the user's settings for pip. */
export async function installEmulatorIfNeeded(signal: AbortSignal): Promise<string> {
  const installed = findEmulatorBin('ministack');
  if (installed !== undefined) {
    const python = join(installed, 'python');
    if (await succeeds(python, '-c', 'import ministack')) return python;
    const remedy = `Delete ${join(installed, '..')}, and run this again to install it anew.`;
    throw new DemoUnavailable('the installed emulator does not start; its Python may have changed', remedy);
  }
  if (!(await succeeds('python3', '-c', PYTHON_CHECK))) {
    throw new DemoUnavailable(
      `the emulator needs Python ${OLDEST_PYTHON} or later, with venv, as python3 on PATH`,
      'Install it. `npm start` needs no Python.',
    );
  }
  console.error('Installing the emulator with pip; this happens only once.');
  const argv = ['/bin/sh', join(ROOT, 'scripts/install-emulators.sh'), 'ministack'];
  const options = { signal, timeoutSeconds: INSTALL_TIMEOUT_SECONDS };
  const { stderr } = await runProgram({ argv, environment: process.env }, options);
  const bin = findEmulatorBin('ministack');
  if (bin !== undefined) return join(bin, 'python');
  throw new DemoUnavailable(
    `the emulator was not installed: ${stderr}`,
    'Check that pip reaches its index, and run this again.',
  );
}
