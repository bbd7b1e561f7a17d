import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { getKeyAlias } from '../../src/core/deployed-names.ts';
import { type DeployedMembers, deployMembers } from '../support/emulators/deployed-members.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { encryptBucket, removeStacks, runLedgerhold } from '../support/emulators/operator.ts';

const MEMBERS = ['bank-a', 'bank-b'];

/** `docs/deploy.md`, "Remove everything" and "Deploy again", with the commands that stand there. */
describeWithEmulator('ministack', 'a network that is removed and deployed again', (python) => {
  let world: DeployedMembers;

  beforeAll(async () => {
    world = await deployMembers(python);
    await world.setHourly('DISABLED');
  });
  afterAll(() => world?.[Symbol.asyncDispose]());

  test('goes on with its vault, keys and members, whose copies are proven before and after', async () => {
    expect(await world.seal('2026-11-10T00:00:00Z')).toEqual({ status: 'SUCCEEDED' });
    for (const member of MEMBERS) await world.join(member);
    await deliveredAndProven(1);

    // What only the command line reads comes from the stack's outputs.
    const file = join(world.ministack.home, 'ledgerhold.yaml');
    const text = await readFile(file, 'utf8');
    await writeFile(file, text.replaceAll(/^(vault|encryption|signing): .*\n/gm, ''));
    expect(await runLedgerhold(world.ministack, 'init', '--outputs', 'outputs.json')).toMatchObject({ status: 0 });
    const [vault = ''] = (await world.app.output('Vault')).replace('s3://', '').split('/');
    await encryptBucket(world.ministack, vault, getKeyAlias('acme', 'Vault'));
    const names = (await world.app.cdk('list')).match(/^Ledgerhold-\S+$/gm) ?? [];
    expect(names.length).toBeGreaterThan(2);
    await removeStacks(world.ministack, world.app, names);
    expect((await runLedgerhold(world.ministack, 'init', '--retained')).json).toMatchObject({ ok: true });
    await world.app.cdk('deploy', '--all', '--require-approval', 'never');
    await world.setHourly('DISABLED');

    expect(await world.seal('2026-11-11T00:00:00Z')).toEqual({ status: 'SUCCEEDED' });
    await deliveredAndProven(2);
  }, 900_000);

  async function deliveredAndProven(manifests: number): Promise<void> {
    expect(await world.deliver()).toEqual({ status: 'SUCCEEDED' });
    const keys = await Array.fromAsync(world.vault.list('keys/'));
    const [{ key } = { key: '' }] = keys.filter((each) => each.key.endsWith('.pem'));
    await writeFile(join(world.ministack.home, 'public-key.pem'), (await world.vault.get(key)) ?? '');
    for (const member of MEMBERS) {
      expect(await world.lacking(member)).toEqual([]);
      const held = await Array.fromAsync(world.share(member).list('chain/consortium/manifests/'));
      expect(held.filter((each) => each.key.endsWith('.json'))).toHaveLength(manifests);
      const vault = `s3://${member}-files/ledgerhold/acme/${member}/`;
      const said = await runLedgerhold(world.ministack, 'verify', '--vault', vault, '--public-key', 'public-key.pem');
      expect(said).toMatchObject({ status: 0, json: { ok: true } });
    }
  }
});
