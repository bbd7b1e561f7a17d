import {
  CreateBucketCommand,
  DeleteBucketPolicyCommand,
  PutBucketPolicyCommand,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createS3Vault } from '#aws/s3/vault.ts';
import { type EthereumNode, startFakeEthereumNode } from '../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../support/chain/toy-chain.ts';
import { buildBranch } from '../support/chain/toy-network.ts';
import { type ConsolePage, findAccessibilityViolations, openConsolePage } from '../support/console/browser.ts';
import { describeWithChromium } from '../support/console/describe.ts';
import { type ConsoleProgram, startConsoleProgram } from '../support/console/program.ts';
import { ACCOUNTS_SHIM, assumeNewRole, deployOperator, type Operator } from '../support/emulators/consortium.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';

// One story, in order, against the deployed members' API.

const ACCOUNTS = { 'bank-a': '222222222222', 'bank-b': '333333333333' };
const Bucket = 'bank-a-chain';

describeWithEmulator('ministack', 'a member’s console', (python) => {
  describeWithChromium('in a browser', (getBrowser) => {
    let aws: Ministack;
    let node: EthereumNode;
    let operator: Operator;
    let bank: Ministack;
    let s3: S3Client;
    let program: ConsoleProgram;
    let view: ConsolePage;

    const start = (member: string) => {
      const args = ['--api', operator.api, '--member', member, '--public-key', operator.publicKey, '--allow-actions'];
      return startConsoleProgram(args, { cwd: bank.home, env: bank.env });
    };
    const press = (name: string) => view.page.getByRole('button', { name, exact: true }).last().click();
    const expectResult = async (severity: string, text: string) => {
      const result = view.page.locator('.job', { hasText: text });
      await result.getByRole('button', { name: /^Dismiss/ }).waitFor();
      expect(await result.getAttribute('class')).toBe(`job ${severity}`);
      await result.getByRole('button', { name: /^Dismiss/ }).click();
    };

    beforeAll(async () => {
      aws = await startMinistack(python, { enforced: true, shim: ACCOUNTS_SHIM });
      node = await startFakeEthereumNode({ blocks: (await buildToyChain(buildBranch(10, 1))).blocks });
      operator = await deployOperator(aws, ACCOUNT, {
        nodes: [
          { name: 'chain', protocol: 'ethereum', client: 'geth', monitor: node.url, validators: { a: node.url } },
        ],
        members: Object.entries(ACCOUNTS).map(([id, account]) => ({ id, account })),
      });
      expect((await operator.run('backup')).status).toBe(0);
      bank = await assumeNewRole(aws, ACCOUNTS['bank-a'], 'admin');
      s3 = new S3Client({ ...bank.connection, forcePathStyle: true });
      program = await start('bank-a');
      view = await openConsolePage(getBrowser(), program);
    });
    afterAll(async () => {
      await program?.stop();
      await aws?.stop();
      await node?.[Symbol.asyncDispose]();
    });

    test('starting deliveries to a bucket that does not exist fails', async () => {
      await view.page.getByLabel('Bucket name').fill(Bucket);
      await view.page.getByRole('textbox', { name: 'Region' }).fill(REGION);
      await press('Register');
      await expectResult('fail', 'failed the check');
      await press('Start deliveries');
      await expectResult('fail', 'gets no files');
    });

    test('after the repair, the fault is gone and the files arrive', async () => {
      await view.page.getByLabel('Template for').selectOption('json');
      const Policy = (await view.download('Download template')).text;
      await s3.send(new CreateBucketCommand({ Bucket }));
      await s3.send(new PutBucketPolicyCommand({ Bucket, Policy }));
      await press('Check bucket');
      await expectResult('ok', 'passed the check');

      await view.panel('Deliveries').getByText('All delivered').waitFor();
      await view.panel('Files').getByText('Delivered', { exact: true }).waitFor();
      expect(await view.page.getByRole('alert').count()).toBe(0);
      expect(await findAccessibilityViolations(view.page)).toEqual([]);
    });

    test('a failed verification says what to do', async () => {
      const keys = await Array.fromAsync(createS3Vault({ client: s3, bucket: Bucket, prefix: 'ledgerhold' }).list(''));
      const Key = `ledgerhold/${keys.find(({ key }) => key.endsWith('.rlp.zst'))?.key}`;
      // The policy keeps even the bucket's owner from overwriting a file.
      await s3.send(new DeleteBucketPolicyCommand({ Bucket }));
      await s3.send(new PutObjectCommand({ Bucket, Key, Body: 'changed' }));
      await press('Verify my copy');
      await expectResult('fail', 'Verification failed');
      await view.panel('Verification').getByText('Find out who changed the bucket').waitFor();
      await view.panel('Deliveries').getByText('Not confirmed').waitFor();
    });

    test('a suspended member can neither start deliveries, nor return after leaving', async () => {
      expect((await operator.run('members', 'suspend', 'bank-a', '--reason', 'unpaid')).status).toBe(0);
      await view.page.getByRole('alert').getByText('unpaid').waitFor();
      await press('Pause deliveries');
      await expectResult('warn', 'suspended by the operator');
      await press('Start deliveries');
      await expectResult('warn', 'suspended by the operator');

      await view.panel('Deliveries').getByRole('button', { name: 'Leave' }).click();
      await view.page.getByRole('dialog').getByText('Only the operator can let you return').waitFor();
      await press('Leave');
      await expectResult('ok', 'has left the network');
      await view.panel('Deliveries').getByText('Left', { exact: true }).waitFor();
      expect(await view.panel(/Files|your bucket/).count()).toBe(0);
      expect(view.faults).toEqual([]);
    });

    test('a member sees nothing of another', async () => {
      await using other = await start('bank-b');
      await using refused = await openConsolePage(getBrowser(), other);
      await refused.page
        .getByRole('alert')
        .getByText(/403|may not act/)
        .waitFor();
      expect(await refused.page.getByRole('region').getByRole('heading').count()).toBe(0);
    });
  });
});
