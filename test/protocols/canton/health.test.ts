import { expect, test } from '@jest/globals';
import { findHealthProblem } from '#protocols/canton/health.ts';
import type { HealthRequest } from '#protocols/protocol.ts';

test.each([
  ['connected-synchronizer : Not Initialized'],
  ['connected-synchronizer : Failed(Disconnected from synchronizer)'],
  ['ledger api indexer : Failed(Restarting)'],
  ['sequencer-connection-pool : Fatal(Closed)'],
])('a Canton node is unhealthy if it reports %s', (line) => {
  expect(findHealthProblem(`db-storage : Ok()\r\n${line}\r\nsequencer-client : Not Initialized`)).toBe(line);
});

test.each([
  ['all parts are well', 'db-storage : Ok()\nconnected-synchronizer : Ok()'],
  ['it is catching up', 'db-storage : Ok()\nsequencer-client : Degraded(Late)'],
  [
    'one of its sequencers is down',
    'sequencer-connection-pool : Ok()\ninternal-sequencer-connection-b-0 : Failed(Down)',
  ],
  ['the answer is not Canton’s', ''],
])('a Canton node counts as healthy if %s', (_, body) => {
  expect(findHealthProblem(body)).toBeUndefined();
});

const STORAGE = 'db-storage : Ok()';
const PARTICIPANT = `${STORAGE}\nledger api indexer : Ok()`;

function buildRequest(path: string, role: string, schema: string): HealthRequest {
  const backup = { components: [{ component: 'main', role }], facts: { 'main.schema.version': schema } };
  return { url: `http://127.0.0.1:7000${path}`, backup };
}

test.each([
  ['/health', 'participant', '7.2', PARTICIPANT],
  ['/health/readiness', 'participant', '7.2', PARTICIPANT],
  ['/bank/health?full', 'sequencer', '6.8', PARTICIPANT],
  ['/health', 'participant', '5.2', STORAGE],
  ['/health', 'mediator', '5.2', STORAGE],
  ['/health', 'participant', '7.2', 'memory_storage : Ok()'],
  ['/health', 'sequencer', '7.2', STORAGE],
])('%s shows no connection for a backup with a %s of schema %s: %j', (path, role, schema, body) => {
  expect(findHealthProblem(body, buildRequest(path, role, schema))).toBe('no connection to a synchronizer');
});

test.each([
  ['/health', 'participant', '7.2', `${PARTICIPANT}\nconnected-synchronizer : Ok()`],
  ['/health', 'mediator', '5.2', `${STORAGE}\nsequencer-connection-pool : Ok()\nsequencer-subscription-pool : Ok()`],
  ['/health', 'sequencer', '5.2', STORAGE],
  ['/health', 'sequencer', '7.2', `${STORAGE}\nsequencer : Ok()`],
  ['/health/liveness', 'sequencer', '7.2', STORAGE],
  ['/health', 'participant', '7.2', '{"status":"UP"}'],
])('%s is healthy for a backup with a %s of schema %s: %j', (path, role, schema, body) => {
  expect(findHealthProblem(body, buildRequest(path, role, schema))).toBeUndefined();
});
