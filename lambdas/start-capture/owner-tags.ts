import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { LIST_FILE } from '../../src/core/members/list.ts';

const TagsFile = z.object({ tags: z.record(z.string(), z.string()) });

/** Reads `aws.tags` of the config. They lie beside the code, because the sources may fill the environment. */
export function readOwnerTags(folder: string): Record<string, string> {
  const file = join(folder, LIST_FILE);
  return existsSync(file) ? TagsFile.parse(JSON.parse(readFileSync(file, 'utf8'))).tags : {};
}
