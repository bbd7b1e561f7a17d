import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { ignoreError } from '#core/errors.ts';
import { startProgram } from '#io/process/program.ts';
import { findHomeFolder } from '#io/system/user.ts';
import { requireClientBinary } from '#ledgers/ethereum/restore/client.ts';
import { ClientMissing } from '#ledgers/ethereum/restore/errors.ts';
import type { CliContext } from '../command.ts';

/** The path of a suitable geth: on PATH, or installed by `scripts/install-geth.sh`. */
export async function findCancunCapableGeth({ env }: Pick<CliContext, 'env'>): Promise<string | undefined> {
  const built = join(
    env['LEDGERHOLD_CACHE'] ?? join(findHomeFolder() ?? '/', '.cache', 'ledgerhold'),
    'bin',
    'geth-1.17.8',
  );
  for (const program of ['geth', built]) {
    const found = await requireClientBinary(program, env).catch(ignoreError(ClientMissing));
    if (found !== undefined && (await supportsCancun(found, env))) return found;
  }
  return undefined;
}

/** Whether the binary is geth 1.14 or newer. GoQuorum's binary is also called geth, but reports an older version. */
async function supportsCancun(gethPath: string, environment: NodeJS.ProcessEnv): Promise<boolean> {
  const program = startProgram({ argv: [gethPath, '--version'], environment });
  const output = await text(program.stdout);
  await program.ended;
  const [, major = '0', minor = '0'] = / version (\d+)\.(\d+)/.exec(output) ?? [];
  return Number(major) > 1 || Number(minor) >= 14;
}
