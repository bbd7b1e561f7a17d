import { DeleteDBInstanceCommand, RDSClient } from '@aws-sdk/client-rds';
import { fetchInstance } from '#aws/snapshots/describe.ts';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { pollUntilDefined } from '#test/support/processes.ts';

const POLL_MS = 1000;

const openRds = ({ ministack }: ExampleApp): RDSClient => new RDSClient(ministack.connection);

const findInstanceName = (example: ExampleApp, component: Component): Promise<string> =>
  example.findResource('RDS::DBInstance', new RegExp(`^${component}`, 'i'));

/** Runs one statement as the instance's master user, and resolves to its rows. */
export async function queryInstance<Row extends object>(
  example: ExampleApp,
  component: Component,
  sql: string,
  database: string = component,
): Promise<Row[]> {
  const client = await example.connect(component, database);
  try {
    return (await client.query<Row>(sql)).rows;
  } finally {
    await client.end();
  }
}

/** Deletes an instance without a final snapshot, as a mistaken command would. */
export async function deleteInstance(example: ExampleApp, component: Component): Promise<void> {
  const rds = openRds(example);
  const name = await findInstanceName(example, component);
  await rds.send(new DeleteDBInstanceCommand({ DBInstanceIdentifier: name, SkipFinalSnapshot: true }));

  const findGone = async () => (await fetchInstance(rds, name)) === undefined || undefined;
  await pollUntilDefined(findGone, `the deletion of ${name}`, POLL_MS);
}

/** Waits until RDS can restore an instance to `time`. It restores only to whole seconds before the end of its log. */
export async function waitUntilLogged(example: ExampleApp, component: Component, time: Date): Promise<void> {
  const rds = openRds(example);
  const name = await findInstanceName(example, component);

  const findLogged = async () =>
    Number((await fetchInstance(rds, name))?.LatestRestorableTime) > time.getTime() + 2000 || undefined;
  await pollUntilDefined(findLogged, `the transaction log of ${name}`, POLL_MS);
}
