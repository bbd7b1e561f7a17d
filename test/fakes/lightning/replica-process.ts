import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type SingleNodeReplicaOptions, startReplica } from './replica.ts';

export interface ReplicaProcess {
  readonly port: number;
  /** By SIGKILL. */
  kill(): Promise<void>;
}

/** A replica in a process of its own. */
export async function spawnReplica(options: SingleNodeReplicaOptions): Promise<ReplicaProcess> {
  const child = spawn(process.execPath, ['--disable-warning=ExperimentalWarning', import.meta.filename], {
    env: { ...process.env, REPLICA: JSON.stringify(options) },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const ended = once(child, 'close');
  const [port] = (await Promise.race([once(child.stdout, 'data'), ended])) as [Buffer | number | null];
  if (!Buffer.isBuffer(port)) throw new Error('the replica has ended');
  return {
    port: Number(port),
    kill: async () => {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

if (import.meta.main) {
  const { port } = await startReplica(JSON.parse(process.env['REPLICA'] ?? '') as SingleNodeReplicaOptions);
  process.stdout.write(`${port}\n`);
  // Stdin closes when the parent exits, even if the parent was killed.
  process.stdin.on('end', () => process.exit()).resume();
}
