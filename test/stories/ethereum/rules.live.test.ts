import { expect, test } from '@jest/globals';
import { assessBlocks, RULE_CASES } from '../../support/chain/rule-cases.ts';
import { buildRuleChain } from '../../support/chain/rule-chain.ts';
import { importWithClient } from './client-import.ts';

for (const { name, client, config, history, refuses } of RULE_CASES) {
  // Current versions of Besu have no Clique.
  const ofBesu = 'clique' in config ? 'LEDGERHOLD_OLD_BESU' : 'LEDGERHOLD_BESU';
  const variable = client === 'besu' ? ofBesu : 'LEDGERHOLD_GOQUORUM';
  const binary = process.env[variable] ?? '';

  (binary === '' ? test.skip : test)(`${client} imports as predicted: ${name} (needs ${variable})`, async () => {
    const { genesis, blocks } = buildRuleChain(config, history);
    const text = JSON.stringify(genesis);
    expect(await importWithClient(client, binary, text, blocks)).toBe(refuses);

    const { correction } = await assessBlocks(client, text, blocks);
    if (correction !== undefined)
      expect(await importWithClient(client, binary, correction.text, blocks)).toBeUndefined();
  });
}
