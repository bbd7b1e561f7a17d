import type { SetLedger } from '../contracts/ledger.ts';
import { defineKeysComponent } from './keys.ts';
import { templateOnAws } from './on-aws.ts';
import { TemplateNode } from './schema.ts';
import { template } from './template.ts';

/** `npm run generate` adds this object to the table. `src/protocols/contracts/ledger.ts` describes everything that a ledger can add. */
export const templateLedger: SetLedger<TemplateNode> = {
  name: 'template',
  keeps: 'sets',
  protocol: template,
  node: TemplateNode,
  fetched: (node) => [defineKeysComponent(node)],
  onAws: templateOnAws,
};
