import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type * as z from 'zod';
import { LIST_FILE, MemberListUnreadable } from '../../src/core/members/list.ts';

/** Reads the member list bundled with the Lambda's code, once per cold start. Throws `MemberListUnreadable`. */
export function readBundledListFile<S extends z.ZodType>(folder: string, schema: S): z.infer<S> {
  try {
    return schema.parse(JSON.parse(readFileSync(join(folder, LIST_FILE), 'utf8')));
  } catch (cause) {
    const remedy = 'Deploy the stack again: that writes the list from the config.';
    throw new MemberListUnreadable(`the list of members in ${folder} is missing or invalid`, remedy, { cause });
  }
}
