import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { getKeyAlias } from '#core/aws/deployed-names.ts';
import { type DeployedMembers, deployMembers } from '../support/emulators/deployed-members.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { encryptBucket, removeStacks, runLedgerhold } from '../support/emulators/operator.ts';

const MEMBERS = ['bank-a', 'bank-b'];

/** `docs/stack-changes.md`: the stacks are removed and deployed again, with the commands of that page. */
describeWithEmulator('ministack', 'a network that is removed and deployed again', (python) => {
  let fixture: DeployedMembers;

  beforeAll(async () => {
    fixture = await deployMembers(python);
    await fixture.setHourly('DISABLED');
  });
  afterAll(() => fixture?.[Symbol.asyncDispose]());

  test('a redeployment keeps the vault, keys and consortium members, whose files still verify', async () => {
    expect(await fixture.seal('2026-11-10T00:00:00Z')).toEqual({ status: 'SUCCEEDED' });
    for (const member of MEMBERS) await fixture.join(member);
    await deliveredAndProven(1);

    // What only the command line reads comes from the stack's outputs.
    const file = join(fixture.ministack.home, 'ledgerhold.yaml');
    const text = await readFile(file, 'utf8');
    await writeFile(file, text.replaceAll(/^(vault|encryption|signing): .*\n/gm, ''));
    expect(await runLedgerhold(fixture.ministack, 'init', '--outputs', 'outputs.json')).toMatchObject({ status: 0 });
    const [vault = ''] = (await fixture.app.output('Vault')).replace('s3://', '').split('/');
    await encryptBucket(fixture.ministack, vault, getKeyAlias('acme', 'Vault'));
    const names = (await fixture.app.cdk('list')).match(/^Ledgerhold-\S+$/gm) ?? [];
    expect(names.length).toBeGreaterThan(2);
    await removeStacks(fixture.ministack, fixture.app, names);
    expect((await runLedgerhold(fixture.ministack, 'init', '--retained')).json).toMatchObject({ ok: true });
    await fixture.app.cdk('deploy', '--all', '--require-approval', 'never');
    await fixture.setHourly('DISABLED');

    expect(await fixture.seal('2026-11-11T00:00:00Z')).toEqual({ status: 'SUCCEEDED' });
    await deliveredAndProven(2);
  }, 900_000);

  async function deliveredAndProven(manifests: number): Promise<void> {
    expect(await fixture.deliver()).toEqual({ status: 'SUCCEEDED' });
    const keys = await Array.fromAsync(fixture.vault.list('keys/'));
    const [{ key } = { key: '' }] = keys.filter((each) => each.key.endsWith('.pem'));
    await writeFile(join(fixture.ministack.home, 'public-key.pem'), (await fixture.vault.get(key)) ?? '');
    for (const member of MEMBERS) {
      expect(await fixture.lacking(member)).toEqual([]);
      const held = await Array.fromAsync(fixture.share(member).list('chain/consortium/manifests/'));
      expect(held.filter((each) => each.key.endsWith('.json'))).toHaveLength(manifests);
      const vault = `s3://${member}-files/ledgerhold/acme/${member}/`;
      const result = await runLedgerhold(
        fixture.ministack,
        'verify',
        '--vault',
        vault,
        '--public-key',
        'public-key.pem',
      );
      expect(result).toMatchObject({ status: 0, json: { ok: true } });
    }
  }
});
