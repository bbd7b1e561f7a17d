import { describe } from '@jest/globals';
import { requireToolFolder } from '#io/postgres/tool-folder.ts';

const tools = await requireToolFolder(['initdb', 'postgres'], undefined, process.env).catch(() => undefined);

/** `describe`, skipped by name where PostgreSQL's server is not installed. */
export const describeWithPostgres: (name: string, tests: () => void) => void =
  tools === undefined ? (name, tests) => describe.skip(`${name} (PostgreSQL is not installed)`, tests) : describe;
