import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '../../shared/package-root.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { ViewData, ViewQuery } from '../contract.ts';

/** Reads a runbook of this package, so that it is at hand without a network. */
export async function readRunbook({ name }: ViewQuery<'runbook'>): Promise<ViewData<'runbook'>> {
  try {
    return { markdown: await readFile(join(PACKAGE_ROOT, 'docs/runbooks', `${name}.md`), 'utf8') };
  } catch (cause) {
    throw new UsageError(`there is no runbook ${name}`, 'Open one from a problem in the Overview.', { cause });
  }
}
