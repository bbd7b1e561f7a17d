import { templateLedger } from '#protocols/_template/ledger.ts';
import { template } from '#protocols/_template/template.ts';
import { behavesLikeALedger } from '../../conformance/behaves-like-a-ledger.ts';
import { behavesLikeAProtocol } from '../../conformance/behaves-like-a-protocol.ts';
import { buildRows } from '../../support/sets/canton-facts.ts';

behavesLikeAProtocol(template, {
  node: { blocks: buildRows({ number: '12' }), indexer_cursor: [] },
  indexer: { blocks: [], indexer_cursor: buildRows({ block: '11' }) },
});

behavesLikeALedger(templateLedger, {
  name: 'node-1',
  protocol: 'template',
  rpc: 'http://127.0.0.1:8545',
  components: { node: { rds: 'node' } },
});
