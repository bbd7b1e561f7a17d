import { findPostgres } from '#scripts/emulator/rds.ts';
import { ExampleApp } from '#test/support/emulators/example-app.ts';
import { startMinistack } from '#test/support/emulators/ministack.ts';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { createConsole, type ParticipantConsole } from './console.ts';
import type { Programs } from './daemon.ts';
import { createDatabase, deployValidatorStack, NODE } from './deployment.ts';
import { followServices } from './ecs.ts';
import { onboardUsers, onboardValidator, type Site } from './site.ts';
import type { SuperValidator } from './super-validator.ts';
import { startTokenServer } from './token-server.ts';
import type { Validator } from './validator.ts';

/** A validator on RDS and in ECS, with its deployed backups. */
export interface RdsSite extends Site {
  readonly validator: Validator;
  readonly example: ExampleApp;
  readonly console: ParticipantConsole;
}

/** Starts an emulator that enforces IAM, and deploys the databases and the construct. */
export async function deployAccount(
  python: string,
  stack: AsyncDisposableStack,
  deploy = deployValidatorStack,
): Promise<ExampleApp> {
  const ministack = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
  stack.defer(() => ministack.stop());

  const example = await ExampleApp.prepare(ministack);
  await deploy(example, stack.use(await startTokenServer()).url);
  return example;
}

/** Onboards a new validator on the deployed databases. */
export async function openRdsSite(
  example: ExampleApp,
  witness: SuperValidator,
  programs: Programs,
  folder: string,
  stack: AsyncDisposableStack,
): Promise<RdsSite> {
  const databases = {
    participant: await createDatabase(example, 'participant', stack),
    app: await createDatabase(example, 'app', stack),
  };
  const validator = await onboardValidator(programs, folder, databases, stack);
  stack.use(await followServices(example, validator));

  return {
    example,
    validator,
    witness,
    console: createConsole(programs, folder),
    connect: (component: Component) => example.connect(component, component),
    backUp: (...options) => backUpByWorkflow(example, options),
    ...(await onboardUsers()),
  };
}

/** Starts the deployed backup workflow, and waits for it. */
export async function backUpByWorkflow(example: ExampleApp, options: readonly string[]): Promise<Backup> {
  const startedAt = performance.now();
  const result = await example.runOnCall('backup', '--node', NODE, ...options);
  if (result.ok !== true) throw new Error(`the backup has failed: ${JSON.stringify(result)}`);

  const seconds = Math.round((performance.now() - startedAt) / 1000);
  return { set: result.set, verdict: result.verdict, warnings: result.warnings ?? [], seconds };
}
