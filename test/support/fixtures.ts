import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

/** Reads a compressed file of `test/fixtures`, named without its `.gz`. */
export const readFixture = (name: string): Buffer =>
  gunzipSync(readFileSync(new URL(`../fixtures/${name}.gz`, import.meta.url)));
