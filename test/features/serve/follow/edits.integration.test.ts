import { existsSync } from 'node:fs';
import { mkdir, open, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { CloudFormationClient, DescribeStacksCommand } from '@aws-sdk/client-cloudformation';
import { expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { parse } from 'yaml';
import { CONFIG_OUTPUT } from '#core/aws/deployed-names.ts';
import { watchEdits } from '#features/serve/follow/edits.ts';
import { fetchStackConfig } from '#features/shared/aws/stack-config.ts';
import { loadConfig } from '#features/shared/config.ts';
import { type Context, createContext } from '#features/shared/context.ts';
import { hasConfigChanged } from '#features/shared/schedules/config-changes.ts';
import { createTestContext } from '#test/support/context.ts';
import { SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';

const folder = useStatusFolder();
const POLICY = 'retention: { keepLast: 30 }';
const NEVER = new AbortController().signal;
const TIME_IS_UP = new Error('the time is up');

const load = () => folder.load([SET_NODE], { more: POLICY });
const save = (text: string) => writeFile(folder.resolve('ledgerhold.yaml'), text);
const lengthen = ({ configText }: Context) => configText.replace('30', '40');

/** Watches in virtual time. `follow` resolves to the config that is taken up within so many seconds, if any. */
function watch(ctx: Context) {
  if (ctx.source === undefined) throw new Error('the config has no source');

  let secondsLeft = 0;
  const edits = watchEdits(ctx, ctx.source, async (seconds) => {
    if (secondsLeft < seconds) throw TIME_IS_UP;
    secondsLeft -= seconds;
  });

  const follow = async (seconds: number) => {
    secondsLeft = seconds;
    const next = await edits
      .waitForNext(NEVER, async () => {})
      .catch((error: unknown) => {
        if (error !== TIME_IS_UP) throw error;
      });
    return next?.config;
  };
  return { edits, follow, getRefusal: () => edits.getState().refusal };
}

test('an edit is taken up when it has settled, and not while a backup runs', async () => {
  const ctx = await load();
  const { edits, follow } = watch(ctx);
  const backup = Promise.withResolvers<void>();
  const running = edits.runBackup(3600, NEVER, () => backup.promise);
  expect(await follow(20)).toBeUndefined();

  await save(lengthen(ctx));
  expect(await follow(60)).toBeUndefined();

  backup.resolve();
  await running;
  expect(await follow(2)).toMatchObject({ retention: { keepLast: 40 } });
});

test('a file that is cut off at the end of a line is not taken up while its save is under way', async () => {
  const ctx = await load();
  const { follow } = watch(ctx);

  await save(ctx.configText.replace(`${POLICY}\n`, ''));
  expect(await follow(100)).toBeUndefined();

  await save(lengthen(ctx));
  expect(await follow(8)).toBeUndefined();
  expect(await follow(8)).toMatchObject({ retention: { keepLast: 40 } });
});

test('a valid file that is cut off within a line is never taken up', async () => {
  const ctx = await folder.load([SET_NODE], { more: 'retention:\n  keepLast: 30' });
  const { follow, getRefusal } = watch(ctx);

  await save(ctx.configText.slice(0, -2));
  expect(await follow(300)).toBeUndefined();
  expect(getRefusal()?.message).toContain('cut off');
});

test('a file that has grown is not taken up either if it is cut off within a line', async () => {
  const ctx = await load();
  const { follow, getRefusal } = watch(ctx);

  await save(`${ctx.configText}# The validator of the sec`);
  expect(await follow(300)).toBeUndefined();
  expect(getRefusal()?.message).toContain('cut off');
});

(existsSync('/proc/self/fd') ? test : test.skip)('a file is not taken up while its writer has stalled', async () => {
  const ctx = await load();
  const { follow, getRefusal } = watch(ctx);

  await using file = await open(folder.resolve('ledgerhold.yaml'), 'w');
  await file.write(lengthen(ctx));
  expect(await follow(30)).toBeUndefined();
  expect(getRefusal()?.message).toContain('still writing');

  await file.close();
  expect(await follow(70)).toMatchObject({ retention: { keepLast: 40 } });
});

test('the file may be missing for a moment, as when an editor renames it', async () => {
  const ctx = await load();
  const { follow, getRefusal } = watch(ctx);

  await rename(folder.resolve('ledgerhold.yaml'), folder.resolve('ledgerhold.yaml~'));
  expect([await follow(6), getRefusal(), await hasConfigChanged(ctx)]).toEqual([undefined, undefined, true]);

  await save(lengthen(ctx));
  expect(await follow(20)).toMatchObject({ retention: { keepLast: 40 } });
});

test('the links of a ConfigMap are followed', async () => {
  const first = await load();
  const publish = async (version: string, text: string) => {
    await mkdir(folder.resolve(version));
    await writeFile(folder.resolve(`${version}/ledgerhold.yaml`), text);
    await symlink(version, folder.resolve('..data_tmp'));
    await rename(folder.resolve('..data_tmp'), folder.resolve('..data'));
  };
  await publish('..1', first.configText);
  await rm(folder.resolve('ledgerhold.yaml'));
  await symlink('..data/ledgerhold.yaml', folder.resolve('ledgerhold.yaml'));
  const { follow } = watch(first);
  expect(await follow(20)).toBeUndefined();

  await publish('..2', lengthen(first));
  await rm(folder.resolve('..1'), { recursive: true });
  expect(await follow(20)).toMatchObject({ retention: { keepLast: 40 } });
});

test.each([
  ['is invalid', 'retension: {}', /line 7 is invalid/],
  ['adds a second vault', 'secondVault: { folder: ./second }', /`secondVault` has changed/],
  ['is a rehearsal’s', 'rehearsal: true', /`rehearsal`/],
  ['needs a new variable', 'notify: { pagerDuty: { routingKey: { env: NO_SUCH_KEY } } }', /variable NO_SUCH_KEY/],
  ['needs a folder that cannot be written', 'restoreTests: { every: 7 days, dir: ./signing-key.pem/x }', /write to/],
])('a config that %s is refused until it is corrected', async (_, line, message) => {
  const ctx = await load();
  const { follow, getRefusal } = watch(ctx);

  await save(`${ctx.configText}${line}\n`);
  expect(await follow(20)).toBeUndefined();
  expect(getRefusal()?.message).toMatch(message);

  await save(ctx.configText);
  expect([await follow(2), getRefusal()]).toEqual([undefined, undefined]);
});

test('a config without an enabled node is refused, with the advice to stop `serve`', async () => {
  const ctx = await load();
  const { follow, getRefusal } = watch(ctx);

  await save(ctx.configText.replace('every: 4 hours', 'every: 4 hours, enabled: false'));
  expect(await follow(20)).toBeUndefined();
  expect(getRefusal()?.remedy).toContain('stop `serve`');
});

test('a config is taken up once the file of its new secret is written', async () => {
  const ctx = await load();
  const { follow, getRefusal } = watch(ctx);

  await save(`${ctx.configText}notify: { slack: { url: { file: ./hook } } }\n`);
  expect(await follow(20)).toBeUndefined();
  expect(getRefusal()?.message).toContain('./hook');

  await writeFile(folder.resolve('hook'), 'http://127.0.0.1:1/hook');
  expect(await follow(70)).toHaveProperty('notify.slack');
});

test('a stack’s new config is taken up, and nothing expires while it cannot be read', async () => {
  const { configText } = await load();
  const stacks = mockClient(CloudFormationClient);
  const deploy = (text: string) => {
    const Outputs = [{ OutputKey: CONFIG_OUTPUT, OutputValue: JSON.stringify(parse(text)) }];
    stacks.on(DescribeStacksCommand).resolves({ Stacks: [{ StackId: 'stack/Ledger/1', Outputs } as never] });
  };

  try {
    deploy(configText);
    const place = { cwd: folder.resolve(), env: { STATE_DIRECTORY: folder.resolve('state') } };
    const loaded = await loadConfig(await fetchStackConfig('Ledger', place), place, undefined, { stack: 'Ledger' });
    const ctx = createContext({ ...createTestContext(place), stack: 'Ledger' }, loaded);
    const { follow, getRefusal } = watch(ctx);
    expect([await follow(90), await hasConfigChanged(ctx)]).toEqual([undefined, false]);

    stacks.on(DescribeStacksCommand).rejects('no answer');
    expect([await follow(90), getRefusal(), await hasConfigChanged(ctx)]).toEqual([undefined, undefined, true]);

    deploy(configText.replace('30', '40'));
    expect(await follow(60)).toMatchObject({ retention: { keepLast: 40 } });
  } finally {
    stacks.restore();
  }
});
