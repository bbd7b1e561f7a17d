import { expect, test } from '@jest/globals';
import { findHealthProblem } from '../../../src/protocols/canton/health.ts';

test.each([
  ['connected-synchronizer : Not Initialized'],
  ['connected-synchronizer : Failed(Disconnected from synchronizer)'],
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
