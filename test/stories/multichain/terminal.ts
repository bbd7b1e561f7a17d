import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readRequestBody, serve } from '../../support/loopback.ts';
import type { Driver, Machine } from './driver.ts';

/** A shell on a machine, for commands as a person pastes them. */
export interface Terminal extends AsyncDisposable {
  /** The folder with its programs. */
  readonly bin: string;
  /** Stops at the first command that fails. Resolves to what they print. */
  run(script: string): Promise<string>;
}

/** Each program hands its arguments and the passwords of its environment to the test, and prints the answer. */
const writeProgram = (origin: string, name: string): string => `#!/bin/sh
printf '%s\\n' "$MULTICHAIN_RPC_PASSWORD" "$STANDBY_RPC_PASSWORD" "$@" |
  curl --silent --fail-with-body --noproxy '*' --data-binary @- '${origin}/${name}'
`;

type Program = (args: string[], env: Readonly<Record<string, string | undefined>>) => Promise<string>;

export async function openTerminal(driver: Driver, machine: Machine): Promise<Terminal> {
  const cwd = machine.home;
  const programs: Readonly<Record<string, Program>> = {
    multichaind: (args) => driver.start(machine, args),
    'multichain-cli': (args) => driver.cli(machine, args),
    sleep: ([seconds]) => driver.sleep(Number(seconds)).then(() => ''),
    ledgerhold: async (args, env) => {
      const { exit, stdout, stderr } = await driver.ledgerhold(args, { cwd, env: { ...process.env, ...env } });
      if (exit !== 0) throw new Error(`ledgerhold ${args.join(' ')} exits with ${exit}:\n${stdout}${stderr}`);
      return stdout + stderr;
    },
  };
  const server = await serve(async (request, response) => {
    const [MULTICHAIN_RPC_PASSWORD, STANDBY_RPC_PASSWORD, ...args] = (await readRequestBody(request))
      .trimEnd()
      .split('\n');
    const program = programs[request.url?.slice(1) ?? ''];
    try {
      response.end(await program?.(args, { MULTICHAIN_RPC_PASSWORD, STANDBY_RPC_PASSWORD }));
    } catch (error) {
      response.writeHead(400).end(String(error));
    }
  });
  const bin = join(cwd, 'bin');
  await mkdir(bin);
  for (const name of Object.keys(programs)) {
    await writeFile(join(bin, name), writeProgram(server.origin, name), { mode: 0o755 });
  }
  const env = { ...process.env, HOME: cwd, PATH: `${bin}:${process.env['PATH']}` };
  return {
    bin,
    run: async (script) => {
      const ended = promisify(execFile)('/bin/bash', ['-eo', 'pipefail', '-c', script], { cwd, env });
      const { stdout } = await ended.catch((error: { stdout: string; stderr: string }) => {
        throw new Error(`the commands have failed:\n${error.stdout}${error.stderr}`);
      });
      return stdout;
    },
    [Symbol.asyncDispose]: async () => server[Symbol.asyncDispose](),
  };
}
