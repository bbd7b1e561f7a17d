import * as z from 'zod';
import { findRetainedProp } from '#features/setup/adopt-retained.ts';
import { RecoveryPageJson, RetainedJson } from '#features/setup/json.ts';
import { writeRecoveryPage } from '#features/setup/write-page.ts';
import type { PageSource } from '#features/shared/advice/recovery-page.ts';
import { readInstallations } from '#ledgers/canton/setup/splice-installations.ts';
import type { CliContext, CommandResult } from '../command.ts';
import { loadContext } from '../context.ts';
import { formatPythonValue } from '../render/setup.ts';

export const RetainedPropJson = z.object({ retained: RetainedJson });

/** `init --page` and `init --retained` for an app without a config file. */
export async function runInitForConstruct(
  cli: CliContext,
  { page, network }: { readonly page?: boolean; readonly network?: string | undefined },
): Promise<CommandResult> {
  if (page === true) {
    const ctx = await loadContext(cli);
    const { config, path, stack } = ctx;
    return writePage({ config, path, stack, configFile: config.network, installations: await readInstallations(ctx) });
  }
  const config = network === undefined ? (await loadContext(cli)).config : { network, aws: undefined };
  const retained = await findRetainedProp(config.network, config.aws?.region);
  cli.note('Add this to the props of Ledgerhold, leave it there, and deploy. In Python:');
  cli.note(`retained=${formatPythonValue(retained)},`);
  cli.note('In TypeScript:');
  const text = `retained: ${JSON.stringify(retained, undefined, 2)},`.split('\n');
  return { exit: 0, code: 'FOUND', data: { retained }, schema: RetainedPropJson, text, isDocument: true };
}

export async function writePage(source: PageSource): Promise<CommandResult> {
  const page = await writeRecoveryPage(source);
  const text = [`Wrote ${page}. Keep a copy offline.`];
  return { exit: 0, code: 'WRITTEN', data: { page }, schema: RecoveryPageJson, text };
}
