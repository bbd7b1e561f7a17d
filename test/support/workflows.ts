import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const FOLDER = join(import.meta.dirname, '../../dist/workflows');

/** Reads a workflow definition from `dist`. Each call returns a new copy, which a test may modify. */
export function loadBuiltWorkflow(
  name: 'backup' | 'chain' | 'delivery' | 'drill' | 'member-delivery' | 'retention' | 'second-vault',
) {
  return JSON.parse(readFileSync(join(FOLDER, `${name}.asl.json`), 'utf8'));
}
