import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { formatSuggestion } from '#core/text/nearest.ts';
import { MANUAL_FOLDER } from '../system/package-root.ts';
import { UsageError } from '../usage-error.ts';

export const RunbookJson = z.object({ markdown: z.string() });

const FOLDER = join(MANUAL_FOLDER, 'runbooks');

/** Reads a runbook of this package, so that it is at hand without a network. `name` may be its alarm, that alarm's name in CloudWatch, or its path. */
export async function readRunbook({ name }: { readonly name: string }): Promise<z.infer<typeof RunbookJson>> {
  const [, alarm = name] = /^ledgerhold-.*?_([A-Z]{2,}(?:_[A-Z]{2,})*)(?:_[A-Z][a-z]\w*)?$/.exec(name) ?? [];
  const wanted = alarm
    .replace(/^.*\/|\.md$/g, '')
    .toLowerCase()
    .replaceAll('_', '-');
  const names = (await readdir(FOLDER)).map((file) => file.replace(/\.md$/, ''));
  if (!names.includes(wanted)) throw new UsageError(`there is no runbook ${name}`, formatSuggestion(wanted, names));
  return { markdown: await readFile(join(FOLDER, `${wanted}.md`), 'utf8') };
}
