import { once } from 'node:events';
import { join } from 'node:path';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { App } from 'aws-cdk-lib';
import type { WorkflowReport } from '#core/restore/workflow.ts';
import { buildAlarmEvent, findRuleTarget } from '../alarms/alarm-event.ts';
import { type DeployedFunction, findBundle, listFunctions, loadStateMachine } from './functions.ts';
import { listDenials } from './policies.ts';
import { listResources, type Properties } from './resources.ts';
import { getRoleName, listServiceNeeds } from './service-needs.ts';
import { type ServiceHooks, serveAws } from './services.ts';

export interface DeploymentOptions extends ServiceHooks {
  /** The only certificate that the Lambdas trust. */
  readonly certificate: string;
  /** The code that a function runs. Default: its own. */
  readonly findBundle?: (target: DeployedFunction) => string;
}

/**
 * Runs an app on loopback: each function's own bundle with its environment and role, its state machines, and fakes of
 * the services. Nothing is listed here by hand, so a new step or schedule is run as soon as the app has it.
 */
export async function deploy(app: App, options: DeploymentOptions) {
  const resources = listResources(app);
  const functions = listFunctions(app, resources);
  const workers = new Map<string, Worker>();
  /** By the path of each function that was invoked: `ok` if a call has succeeded, else its last error. */
  const outcomes = new Map<string, string>();
  const running = new Map<string, Promise<unknown>>();
  const results = new Map<string, Readonly<Record<string, string>>>();
  const state = { fails: (_step: string) => false, log: '' };

  const startWorker = (target: DeployedFunction): Worker => {
    const { name, step, region, properties } = target;
    const env = {
      ...properties['Environment']?.Variables,
      AWS_REGION: region,
      AWS_ENDPOINT_URL: aws.origin,
      AWS_ACCESS_KEY_ID: getRoleName(properties['Role']),
      AWS_SECRET_ACCESS_KEY: 'dummy',
      AWS_EC2_METADATA_DISABLED: 'true',
    };
    const file = (options.findBundle ?? findBundle)(target);
    const workerData = { file, step: step.name, certificate: options.certificate };
    const worker = new Worker(join(import.meta.dirname, 'lambda-worker.mjs'), {
      env,
      workerData,
      execArgv: [],
      stdout: true,
      stderr: true,
    });
    for (const output of [worker.stdout, worker.stderr]) output.on('data', (text) => (state.log += text));
    workers.set(name, worker);
    return worker;
  };
  const invoke = async (target: DeployedFunction, input: unknown): Promise<Properties> => {
    if (state.fails(target.step.name)) throw new Error('the test has broken this step');
    const worker = workers.get(target.name) ?? startWorker(target);
    const { port1, port2 } = new MessageChannel();
    worker.postMessage({ input, port: port2 }, [port2]);
    const [{ output, error }] = await once(port1, 'message');
    port1.close();
    if (outcomes.get(target.path) !== 'ok') outcomes.set(target.path, error ? `${error.name}: ${error.message}` : 'ok');
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return JSON.parse(JSON.stringify(output));
  };
  const start = (arn: string, input: object, name: string): string => {
    const machine = resources.find((each) => each.arn === arn);
    const executionId = `${arn.replace(':stateMachine:', ':execution:')}:${name}`;
    const runtime = loadStateMachine(machine, functions, invoke);
    // `outcomes` tells of failures.
    const ended = runtime.run(input, { executionId }).then(
      (output) => results.set(executionId, { status: 'SUCCEEDED', output: JSON.stringify(output) }),
      ({ name: error, message: cause }) => results.set(executionId, { status: 'FAILED', error, cause }),
    );
    running.set(
      executionId,
      ended.finally(() => running.delete(executionId)),
    );
    return executionId;
  };
  const aws = await serveAws(resources, options, {
    start,
    listRunning: (arn) => [...running.keys()].filter((id) => id.includes(`:${arn.split(':').at(-1)}:`)),
    describe: (executionArn) => ({
      executionArn,
      startDate: Date.now() / 1000,
      ...(results.get(executionArn) ?? { status: 'RUNNING' }),
    }),
    invoke: (name, input) => {
      const target = findFunction(name);
      if (target.step.name !== 'drill-read') return invoke(target, input);
      // The reader of restored databases gets a closed port instead of RDS's address.
      return invoke(target, { ...input, host: '127.0.0.1', port: 9 }).catch(() => ({ errorType: 'NoDatabase' }));
    },
  });
  const findFunction = (name: string): DeployedFunction => {
    const found = functions.find((each) => [each.name, each.arn, each.step.name].includes(name));
    if (found === undefined) throw new Error(`the app has no function ${name}`);
    return found;
  };
  const waitForExecutions = async () => {
    while (running.size > 0) await Promise.all(running.values());
  };
  const listNeeds = () => [...aws.needs, ...listServiceNeeds(resources)];

  return {
    aws,
    resources,
    functions,
    outcomes,
    state,
    /** By the ARN of each execution that has ended: its status, and its output or its error and cause. */
    results,
    /** Makes each function start cold again, without its cached keys and credentials. */
    async restart(isMeant: (target: DeployedFunction) => boolean): Promise<void> {
      for (const { name } of functions.filter(isMeant)) {
        await workers.get(name)?.terminate();
        workers.delete(name);
      }
    },
    /** Invokes the function of a step, and waits for the executions that it starts. */
    invoke: async (step: string, input: unknown) => {
      try {
        return await invoke(findFunction(step), input);
      } finally {
        await waitForExecutions();
      }
    },
    /** Fires the app's schedules for this time, one after the other. */
    async fireSchedules(time: string, isDue: (path: string) => boolean): Promise<void> {
      for (const { name, type, path, properties } of resources) {
        if (type !== 'AWS::Scheduler::Schedule' || !isDue(path)) continue;
        // The local runtime does not have the states of the weekly dry runs.
        if (path.includes('/Recovery/Weekly/')) continue;
        const { Arn, Input } = properties['Target'];
        const input = JSON.parse(Input.replaceAll('<aws.scheduler.scheduled-time>', time));
        if (Arn.includes(':stateMachine:')) start(Arn, input, `${name}-${Date.parse(time)}`);
        else await invoke(findFunction(Arn), input).catch(() => {});
        await waitForExecutions();
      }
    },
    /** Sends the event of each alarm, as if CloudWatch had raised it, to the rule of its account. */
    async raiseAlarms(): Promise<void> {
      for (const alarm of resources.filter(({ type }) => type === 'AWS::CloudWatch::Alarm')) {
        const target = findRuleTarget(alarm, resources);
        if (target !== undefined) await invoke(findFunction(target.arn), buildAlarmEvent(alarm.properties, new Date()));
      }
    },
    /** Stands in for an execution of the recovery workflow, whose states the local runtime does not have. */
    async recover(input: unknown): Promise<WorkflowReport> {
      const machine = resources.find(({ path }) => path.endsWith('/Recovery/StateMachine/Resource'));
      const execution = `${machine?.arn.replace(':stateMachine:', ':execution:')}:recovery-${results.size}`;

      let output: Properties = { status: 'RUNNING', failures: 0, warnings: [] };
      while (output['status'] === 'RUNNING')
        output = await invoke(findFunction('recovery'), { execution, input, previous: output });

      results.set(execution, { status: 'SUCCEEDED' });
      await waitForExecutions();
      return output['report'];
    },
    countExecutions: () => new Set([...running.keys(), ...results.keys()]).size,
    listDenials: () => listDenials(resources, listNeeds()),
    /** The paths of the roles about which `listDenials` says nothing, because nothing has run with them. */
    listUntestedRoles(): string[] {
      const invoked = functions.filter(({ path }) => outcomes.has(path));
      const tested = new Set([
        ...listNeeds().map(({ role }) => role),
        ...invoked.map(({ properties }) => getRoleName(properties['Role'])),
      ]);
      return resources
        .filter(({ type, name }) => type === 'AWS::IAM::Role' && !tested.has(name))
        .map(({ path }) => path);
    },
    async [Symbol.asyncDispose]() {
      // An execution that goes on would start new workers.
      await waitForExecutions();
      await Promise.all([...workers.values()].map((worker) => worker.terminate()));
      await aws[Symbol.asyncDispose]();
    },
  };
}

export type Deployment = Awaited<ReturnType<typeof deploy>>;
