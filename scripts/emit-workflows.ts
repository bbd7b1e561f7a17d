import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { App, Stack } from 'aws-cdk-lib';
import { NetworkName } from '#core/names.ts';
import { buildChainAccess } from '#lib/chain/access.ts';
import { ChainSteps } from '#lib/chain/steps.ts';
import { createChainWorkflow } from '#lib/chain/workflow.ts';
import { SecondVault } from '#lib/copies/second-vault.ts';
import { Drills } from '#lib/drills/drills.ts';
import { Delivery } from '#lib/members/delivery.ts';
import { LedgerBackup } from '#lib/sets/ledger-backup.ts';
import { Retention } from '#lib/sets/retention.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { extractDefinitionWithStepNames } from '#lib/steps/workflow-definition.ts';

/** Builds all workflow definitions, by name. They do not depend on the config, so placeholder values suffice. */
export function buildWorkflowDefinitions() {
  const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Workflows');
  const backup = new LedgerBackup(stack, 'LedgerBackup', { network: NetworkName.parse('any'), captures: {} });
  const { workflow, steps, storage } = backup;
  const retention = new Retention(stack, 'Retention', storage, { keep: {}, timeZone: 'UTC' });
  const location = { bucket: 'any', prefix: '', account: '222222222222', region: 'eu-west-1' };
  const second = new SecondVault(stack, 'SecondVault', {
    storage,
    place: location,
    reserved: { instance: 0, cluster: 0 },
  });
  const node = { name: 'any', url: 'https://any.example.com' };
  const chain = { client: 'geth', agreement: 'all', compression: 'none' } as const;
  const access = buildChainAccess(
    'any',
    { ...chain, confirmations: 0, blocksPerFile: 1, monitor: node, validators: [node] },
    undefined,
  );
  const deliveries = new Delivery(stack, 'Delivery', { storage, watch: backup.watch, accounts: {} });
  const tick = { enabled: false, timesADay: 4, timeZone: 'UTC' } as const;
  const chainSteps = new ChainSteps(stack, 'ChainSteps', storage, access, { tick });
  const exported = createChainWorkflow(stack, chainSteps, 'any');
  const drills = new Drills(stack, 'Drills', { storage, watch: backup.watch, nodes: [], everyDays: 30 });
  return {
    chain: extractDefinitionWithStepNames(exported.stateMachine, chainSteps.all),
    backup: extractDefinitionWithStepNames(workflow.stateMachine, steps.all),
    delivery: extractDefinitionWithStepNames(deliveries.workflow.stateMachine, deliveries.all),
    drill: extractDefinitionWithStepNames(drills.workflow.stateMachine, drills.steps.all),
    'member-delivery': extractDefinitionWithStepNames(deliveries.ofMember.stateMachine, deliveries.all),
    retention: extractDefinitionWithStepNames(retention.workflow.stateMachine, retention.steps.all),
    'second-vault': extractDefinitionWithStepNames(second.workflow.stateMachine, second.all),
  };
}

/** Writes each workflow to `<name>.asl.json` in `folder`, so that the CLI can run it without the CDK. */
export function emitWorkflows(folder: string): void {
  mkdirSync(folder, { recursive: true });
  for (const [name, definition] of Object.entries(buildWorkflowDefinitions())) {
    writeFileSync(join(folder, `${name}.asl.json`), `${JSON.stringify(definition, undefined, 2)}\n`);
  }
}

if (import.meta.main) emitWorkflows(join(import.meta.dirname, '../dist/workflows'));
