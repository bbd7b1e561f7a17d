import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { serveTcp } from '../../support/loopback.ts';
import { stepBft } from './bft.ts';
import { type Machine, runCommand } from './commands.ts';
import { stepRaft } from './raft.ts';
import { detectEngine } from './rules.ts';

export interface MockGoQuorum extends AsyncDisposable {
  /** An executable with GoQuorum's command line. */
  readonly binary: string;
  readonly now: () => Date;
  /** One second passes. No block is made or passed on between two ticks. */
  readonly tick: () => Promise<void>;
}

/** Starts a mock GoQuorum whose nodes run in this process, in virtual time. Specified in `goquorum.md`. */
export async function startMockGoQuorum(): Promise<MockGoQuorum> {
  const machine: Machine = { nodes: [], now: Math.floor(Date.now() / 1000) };
  const server = await serveTcp((socket) => void serveProcess(machine, socket));
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-goquorum-'));
  const binary = join(folder, 'geth');
  await writeFile(binary, buildProgram(server.port), { mode: 0o755 });
  return {
    binary,
    now: () => new Date(machine.now * 1000),
    async tick() {
      machine.now += 1;
      const bftNodes = machine.nodes.filter(({ rules }) => detectEngine(rules.config) !== 'raft');
      await stepBft(bftNodes, machine.now);
      await stepRaft(machine.nodes, machine.now);
    },
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Builds a script that forwards its command line to this process. Bash, because stories start it hundreds of times. */
const buildProgram = (port: number): string => `#!/usr/bin/env bash
exec 3<>/dev/tcp/127.0.0.1/${port}
trap 'echo >&3' TERM
printf '%s\\t' "$PWD" "$@" >&3
echo >&3
until read -r status <&3; do [ $? -gt 128 ] || exit 1; done
read -r -d '' output <&3
printf '%s\\n' "$output" >&$((status == 0 ? 1 : 2))
exit "$status"
`;

/** The first line has the directory and the arguments. A second one is SIGTERM, and the end of the connection is SIGKILL. */
async function serveProcess(machine: Machine, socket: Socket): Promise<void> {
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  const first = await lines.next();
  if (first.done === true) return;
  const [cwd = '', ...args] = first.value.split('\t').slice(0, -1);
  const terminated = lines.next().then(
    ({ done }) => (done === true ? 'SIGKILL' : 'SIGTERM'),
    () => 'SIGKILL' as const,
  );
  const { status, stdout, stderr } = await runCommand(machine, { args, cwd, terminated });
  socket.end(`${status}\n${stdout ?? stderr ?? ''}`);
}
