import { writeFileSync } from 'node:fs';
import { buildJsonSchema } from '#config/json-schema.ts';

// Editors fetch the repository's copy. A test checks that it matches the schema.
const target = new URL('../config/ledgerhold.schema.json', import.meta.url);
writeFileSync(target, `${JSON.stringify(buildJsonSchema(), null, 2)}\n`);
