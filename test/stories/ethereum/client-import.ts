import { createReadStream, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runProgram } from '#io/process/program.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { createTempFolder } from '../../support/chain/geth.ts';

/** Resolves to the first block that the client's own import refuses, or to undefined if it accepts all. */
export async function importWithClient(
  client: Client,
  binary: string,
  genesis: string,
  blocks: readonly Uint8Array[],
): Promise<number | undefined> {
  await using folder = await createTempFolder();
  const at = (name: string): string => join(folder.path, name);
  const { init, importFile, environment } = CLIENT_COMMANDS[client];
  const args = client === 'besu' ? ['--data-storage-format=FOREST'] : ['--cache=16'];
  const paths = { binary, datadir: at('data'), genesis: at('genesis.json'), args };
  writeFileSync(paths.genesis, genesis);
  writeFileSync(at('blocks.rlp'), Buffer.concat(blocks));

  const run = (argv: readonly string[]) =>
    runProgram({ argv, cwd: folder.path, environment: { ...process.env, ...environment } });
  const runOrThrow = async (argv: readonly string[]): Promise<void> => {
    const { status, stdout, stderr } = await run(argv);
    if (status !== 0) throw new Error(`${argv.join(' ')} exits with ${status}:\n${stdout.toString()}${stderr}`);
  };

  if (init !== undefined) await runOrThrow(init(paths));
  if ((await run(importFile(paths, at('blocks.rlp')))).status === 0) return undefined;

  // Both clients check several blocks at once, so their error may name a later one than the first.
  const kept = at('kept.rlp');
  await runOrThrow(
    client === 'besu'
      ? [
          binary,
          ...args,
          `--data-path=${paths.datadir}`,
          `--genesis-file=${paths.genesis}`,
          'blocks',
          'export',
          `--to=${kept}`,
        ]
      : [binary, ...args, '--datadir', paths.datadir, 'export', kept],
  );
  return (await Array.fromAsync(splitBlocks(createReadStream(kept)))).length;
}
