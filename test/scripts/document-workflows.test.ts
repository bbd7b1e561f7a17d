import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { parseAllowedMachine } from '#core/aws/allowed-asl.ts';
import { renderWorkflowPage } from '#scripts/document-workflows.ts';
import { loadBuiltWorkflow } from '../support/workflows.ts';

test.each(['backup', 'chain', 'retention', 'second-vault'] as const)(
  'the documentation of the workflow %s matches its definition (npm run generate)',
  (name) => {
    const page = readFileSync(join(import.meta.dirname, `../../spec/workflows/${name}.md`), 'utf8');
    expect(page).toBe(renderWorkflowPage(name, parseAllowedMachine(loadBuiltWorkflow(name))));
  },
);
