import { expect, test } from '@jest/globals';
import { runCli } from '../../support/cli/cli.ts';
import { deployToFakeRds } from '../../support/restore/deployed-rds.ts';

test('without tests on AWS, `status` says to turn them on before it names the command', async () => {
  await using network = await deployToFakeRds(
    '  - { name: bank, protocol: canton, components: { participant: { rds: ledger } } }\n',
  );
  network.rds.addInstance('ledger');
  await network.backUp('bank');

  const { stdout } = await runCli(['status', '--verbose'], { cwd: network.folder, now: network.now });
  expect(stdout).toMatch(/Turn on restore tests with .*`aws\.drills`.* Then run `ledgerhold restore test --node bank/);
});
