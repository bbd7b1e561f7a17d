import { writeFileSync } from 'node:fs';
import { buildJsonSchema } from '../src/config/json-schema.ts';

// The repository's copy is what editors fetch; a test holds it equal to the schema.
const target = new URL('../config/ledgerhold.schema.json', import.meta.url);
writeFileSync(target, `${JSON.stringify(buildJsonSchema(), null, 2)}\n`);
