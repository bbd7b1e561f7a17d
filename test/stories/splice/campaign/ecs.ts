import { setTimeout as sleep } from 'node:timers/promises';
import { DescribeServicesCommand, ECSClient, UpdateServiceCommand } from '@aws-sdk/client-ecs';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import type { Validator } from './validator.ts';

/** Each service has the name of its component. */
const SERVICES: readonly Component[] = ['participant', 'app'];
const POLL_MS = 500;

/** Plays ECS: kills a process when its service is scaled to 0, and starts it when the service is scaled back. */
export async function followServices(example: ExampleApp, validator: Validator): Promise<AsyncDisposable> {
  const ecs = new ECSClient(example.ministack.connection);
  const cluster = await example.findResource('ECS::Cluster', /^Cluster/);
  const running = new Set(SERVICES);

  async function applyChanges(): Promise<void> {
    const { services = [] } = await ecs.send(new DescribeServicesCommand({ cluster, services: [...SERVICES] }));
    for (const component of SERVICES) {
      const isWanted = services.find(({ serviceName }) => serviceName === component)?.desiredCount !== 0;
      if (isWanted === running.has(component)) continue;

      if (isWanted) running.add(component);
      else running.delete(component);
      await (isWanted ? validator.startProcess(component) : validator.killProcess(component));
    }
  }

  const stop = new AbortController();
  const following = (async () => {
    while (!stop.signal.aborted) await applyChanges().then(() => sleep(POLL_MS));
  })();
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await following;
    },
  };
}

/** Performs the first `aws ecs update-service` in a step's instructions, with the on-call role. */
export async function scaleAsPrinted({ onCall }: ExampleApp, instructions: readonly string[]): Promise<void> {
  const text = instructions.join('\n');
  const [, cluster, service, count] = /--cluster (\S+) --service (\S+) --desired-count (\d+)/.exec(text) ?? [];
  if (count === undefined) throw new Error(`the step scales no service: ${text}`);

  const request = new UpdateServiceCommand({ cluster, service, desiredCount: Number(count) });
  await new ECSClient(onCall.connection).send(request);
}
