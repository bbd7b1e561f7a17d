import { startProgram } from '../../../../io/process/program.ts';
import type { ClientPaths } from '../../../../protocols/ethereum/restore/client-commands.ts';
import {
  LAST_PRE_POS_GETH,
  needsOldGeth,
  requiresProofOfStake,
} from '../../../../protocols/ethereum/restore/geth-versions.ts';
import { findClient } from './client.ts';
import { ClientTooNew } from './errors.ts';
import { readGenesis } from './restore.ts';

/** Time limit for a program to print its version. */
const PATIENCE_MS = 10_000;

/** The version that `geth version` prints, such as 1.17.8; undefined if it prints none. */
export async function gethVersion(binary: string, environment: NodeJS.ProcessEnv): Promise<string | undefined> {
  const program = startProgram({ argv: [binary, 'version'], environment });
  program.stdin.end();
  const timer = setTimeout(() => void program.stop(), PATIENCE_MS);
  try {
    const out = Buffer.concat(await Array.fromAsync(program.stdout as AsyncIterable<Buffer>)).toString();
    await program.ended;
    return /^Version: *(\d+\.\d+\.\d+)/m.exec(out)?.[1];
  } finally {
    clearTimeout(timer);
  }
}

/** The path of the client's program. Rejects with `ClientMissing`; with `ClientTooNew` if it does not support the chain. */
export async function fitClient(
  client: string,
  { binary: named, genesis }: Pick<ClientPaths, 'binary' | 'genesis'>,
  environment: NodeJS.ProcessEnv,
): Promise<string> {
  const binary = await findClient(named, environment);
  if (client !== 'geth' || !needsOldGeth(await readGenesis(genesis))) return binary;
  const version = await gethVersion(binary, environment);
  if (version !== undefined && requiresProofOfStake(version))
    throw new ClientTooNew(binary, version, LAST_PRE_POS_GETH);
  return binary;
}
