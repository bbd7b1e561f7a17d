import { connectInsideVpc, findPostgres } from '#scripts/emulator/rds.ts';
import { startForwarder } from '#test/stories/campaign/rds/forwarder.ts';
import { ExampleApp } from '#test/support/emulators/example-app.ts';
import { startMinistack } from '#test/support/emulators/ministack.ts';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { getNodeName, isParticipant, NODE_ROLES, type Role } from '../canton-config.ts';
import type { DatabaseServer } from '../database-server.ts';
import { NODE } from '../storage/storage.ts';

/** The example app has two instances. The one that is named `app` gets the synchronizer's databases. */
export const getInstance = (role: Role): Component => (isParticipant(role) ? 'participant' : 'app');

/** Starts an emulator that enforces IAM, and deploys the instances, the construct and the recovery workflow. */
export async function deployAccount(python: string, stack: AsyncDisposableStack): Promise<ExampleApp> {
  const ministack = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
  stack.defer(() => ministack.stop());

  const example = await ExampleApp.prepare(ministack);
  const components = [...NODE_ROLES, 'cantonbft' as const].map(formatComponent);
  example.requestProtection();
  example.edit("network: 'acme',", '$& recoveryWorkflow: true,');
  example.edit("name: 'canton-1',", `name: '${NODE}',`);
  example.edit('{ participant, app }', `{ ${components.join(', ')} }`);
  await example.deploy();
  return example;
}

function formatComponent(role: Role): string {
  const database = `${getInstance(role)}.database`;
  const positions = `{ databaseName: '${getNodeName(role, 0)}' }`;
  return `${role}: { role: '${isParticipant(role) ? 'participant' : role}', database: ${database}, positions: ${positions} }`;
}

/** Each connection goes to the instance that has the endpoint then. `endpoint`: by default, that of the stack. */
export async function openInstance(
  example: ExampleApp,
  instance: Component,
  stack: AsyncDisposableStack,
  endpoint?: string,
): Promise<DatabaseServer> {
  const { user, password, ...secret } = await example.readLogin(instance);
  const host = endpoint ?? secret.host;

  const { port } = stack.use(await startForwarder(example.ministack, host));
  return {
    login: { port, user, password },
    connect: (database) => connectInsideVpc(example.ministack, { host, user, password, database }),
  };
}
