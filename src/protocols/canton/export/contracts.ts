import { Message } from './message.ts';

export interface Contract {
  /** In hexadecimal digits, as the Ledger API has it. */
  readonly id: string;
  /** `package-name:Module:Entity`. */
  readonly template: string;
  readonly signatories: readonly string[];
  /** The stakeholders that are no signatories. */
  readonly observers: readonly string[];
}

/** Reads a `FatContractInstance` in its `Versioned` envelope (`transaction.proto`). `templates` is a cache. */
export function parseContract(blob: Buffer, templates: Map<string, string> = new Map()): Contract {
  const instance = new Message('a contract', blob).getMessage(2);
  const signatories = instance.listTexts(5);
  for (const key of instance.listMessages(1001)) signatories.push(...key.listTexts(2));

  return {
    id: instance.getText(1, 'hex'),
    template: templates.getOrInsertComputed(instance.getText(3, 'latin1'), () => formatTemplate(instance)),
    signatories,
    observers: instance.listTexts(6),
  };
}

function formatTemplate(instance: Message): string {
  const template = instance.getMessage(3);
  return [instance.getText(2), template.listTexts(2).join('.'), template.listTexts(3).join('.')].join(':');
}

/** Reads the contracts in a stored `UnassignmentData`. Its versions 30 and 31 agree on these fields. */
export const parseUnassignedContracts = (data: Buffer): Contract[] =>
  new Message('a reassignment', data)
    .getMessage(1)
    .listMessages(2)
    .map((each) => parseContract(each.getBytes(1)));
