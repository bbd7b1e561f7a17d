import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, test } from '@jest/globals';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import type { Notification } from '#features/serve/notifications/channel.ts';
import { createDispatcher, type TrackedAlarms } from '#features/serve/notifications/dispatcher.ts';
import { chooseGreeting, createEmailReceiver } from '#features/serve/notifications/email.ts';
import type { Message } from '#features/serve/notifications/formats.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createLoopbackCertificate } from '#test/support/certificate.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { runCli } from '#test/support/cli/cli.ts';

const PASSWORD = randomUUID();
const signal = new AbortController().signal;

async function startMailServer(options: SMTPServerOptions = { disabledCommands: ['STARTTLS'], authOptional: true }) {
  const mails: { to: string[]; body: string }[] = [];
  const server = new SMTPServer({
    disableReverseLookup: true,
    closeTimeout: 1,
    onAuth: ({ password }, _, done) =>
      password === PASSWORD ? done(null, { user: 'ops' }) : done(new Error(`not ${password}`)),
    onRcptTo: ({ address }, _, done) => done(address.startsWith('gone') ? new Error('no such user') : undefined),
    onData: (stream, { envelope }, done) =>
      void text(stream).then((body) => {
        mails.push({ to: envelope.rcptTo.map(({ address }) => address), body });
        done();
      }),
    ...options,
  });
  server.on('error', () => {});
  const listener = server.listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const smtp = { host: '127.0.0.1', port: (listener.address() as AddressInfo).port, from: 'backup@example.com' };
  return { mails, smtp, [Symbol.asyncDispose]: () => new Promise<void>((resolve) => server.close(resolve)) };
}

const MESSAGE: Message = {
  format: 'ledgerhold/notice/1',
  network: 'net\r\nBcc: thief@example.com',
  node: 'shop',
  alarm: 'RUN_FAILED',
  level: 'notify',
  state: 'raised',
  at: '2026-12-30T12:00:00Z',
  means: 'a run failed',
  what: 'it said\r\n.\r\nRCPT TO:<thief@example.com>',
  runbook: 'docs/runbooks/run-failed.md',
};

test('a mail goes over verified TLS, and text in its headers and body stays text', async () => {
  const pair = await createLoopbackCertificate();
  await using server = await startMailServer(pair);
  const send = (password: string) =>
    createEmailReceiver({ ...server.smtp, user: 'ops' }, ['ops@example.com'], async () => password).send(
      MESSAGE,
      signal,
    );
  await expect(send(PASSWORD)).rejects.toThrow(/self-signed/);
  const trusted = getCACertificates();
  setDefaultCACertificates([pair.cert.toString()]);
  try {
    await expect(send('wrong-password')).rejects.toMatchObject({
      name: 'NotificationRefused',
      message: expect.stringMatching(/not …$/),
    });
    await send(PASSWORD);
  } finally {
    setDefaultCACertificates(trusted);
  }
  expect(server.mails).toEqual([
    { to: ['ops@example.com'], body: expect.stringMatching(/^Subject: Ledgerhold: RUN_FAILED raised for shop/m) },
  ]);
  expect(server.mails[0]?.body).not.toMatch(/^Bcc:/m);
  expect(server.mails[0]?.body).toContain('Runbook:');
});

test('no mail goes to a server without STARTTLS, unless the config allows that', async () => {
  await using server = await startMailServer();
  const receiver = createEmailReceiver(server.smtp, ['ops@example.com'], async () => undefined);
  await expect(receiver.send(MESSAGE, signal)).rejects.toThrow(/STARTTLS/);
  expect(server.mails).toEqual([]);
});

test.each([
  ['backup-1', 'example.com'],
  ['localhost.localdomain', 'example.com'],
  ['127.0.0.1', 'example.com'],
  ['backup-1.bank.example', 'backup-1.bank.example'],
])('the machine %s greets as %s', (machine, greeting) => {
  expect(chooseGreeting(machine, 'backup@example.com')).toBe(greeting);
});

test('a deferred recipient gets each mail later and in order, also from the next process, and delays nobody', async () => {
  const replies = new Map([
    ['bob@example.com', 450],
    ['cat@example.com', 450],
  ]);
  await using server = await startMailServer({
    disabledCommands: ['STARTTLS'],
    authOptional: true,
    onRcptTo: ({ address }, _, done) =>
      done(replies.has(address) ? Object.assign(new Error('no'), { responseCode: replies.get(address) }) : undefined),
  });
  const to = ['ann@example.com', 'bob@Example.com', 'cat@example.com'];
  let stored: TrackedAlarms | undefined;
  const runProcess = async (state?: Notification['state']) => {
    const dispatcher = createDispatcher({
      clock: { now: () => new Date(MESSAGE.at) },
      channels: [createEmailReceiver({ ...server.smtp, tls: 'none' }, to, async () => undefined)],
      warn: () => {},
      tracked: { read: async () => stored, write: async (value) => void (stored = structuredClone(value)) },
    });
    if (state !== undefined) await dispatcher.recordChange({ ...MESSAGE, alarm: 'RUN_FAILED', state });
    await dispatcher.flush(signal);
    const sent = server.mails.splice(0).map((mail) => `${mail.to.join()} ${/RUN_FAILED (\w+)/.exec(mail.body)?.[1]}`);
    return { sent, waiting: dispatcher.listBacklogs().map(({ count }) => count) };
  };
  expect(await runProcess('raised')).toEqual({ sent: ['ann@example.com raised'], waiting: [2] });
  expect(await runProcess('cleared')).toEqual({ sent: ['ann@example.com cleared'], waiting: [4] });
  replies.delete('bob@example.com');
  replies.set('cat@example.com', 550);
  expect(await runProcess()).toEqual({ sent: ['bob@example.com raised', 'bob@example.com cleared'], waiting: [0] });
  expect(stored).toBeUndefined();
});

async function createSite(cwd: string) {
  const base = { network: 'net', vault: { folder: 'vault' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
  const nodes = [{ name: 'shop', protocol: 'lightning', folder: join(cwd, 'node'), enabled: true }];
  await generateSigningKeyFile(join(cwd, 'key.pem'));
  return async (notify: object, ...args: string[]) => {
    await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...base, nodes, notify }));
    return runCli(args, { cwd, env: { XDG_STATE_HOME: join(cwd, 'state') } });
  };
}

test('`serve` pages once for an unusable signing key, and again at a new address', async () => {
  await using temp = await createTempFolder();
  await using server = await startMailServer();
  const run = await createSite(temp.path);
  await rm(join(temp.path, 'key.pem'));
  for (const address of ['ann@example.com', 'ann@example.com', 'bob@example.com']) {
    const { exit } = await run({ emails: [address], smtp: { ...server.smtp, tls: 'none' } }, 'serve', '--once');
    expect(exit).not.toBe(0);
  }
  expect(server.mails).toEqual(
    ['ann', 'bob'].map((name) => ({
      to: [`${name}@example.com`],
      body: expect.stringContaining('CHECK_FAILED raised'),
    })),
  );
});

test('`notify test` names an address that the server refuses, and it and `doctor` fail for emails without a server', async () => {
  await using temp = await createTempFolder();
  await using server = await startMailServer();
  const run = await createSite(temp.path);
  const emails = ['ann@example.com', 'gone@example.com'];
  expect(
    (
      await run({ emails, smtp: { ...server.smtp, tls: 'none' } }, 'notify', 'test', '--only', 'emails', '--json')
    ).json(),
  ).toMatchObject({
    receivers: [
      { receiver: 'emails', status: 'failed', error: { message: expect.stringMatching(/gone@example.com$/) } },
    ],
  });

  const unusable = { emails, pager: 'https://pager.invalid/hook', command: ['true'] };
  expect((await run(unusable, 'notify', 'test', '--json')).json()).toMatchObject({
    code: 'NOT_SENT',
    receivers: [
      { receiver: 'command', status: 'sent' },
      { receiver: 'emails', status: 'failed', error: { remedy: expect.stringContaining('notify.smtp') } },
      { receiver: 'pager', status: 'failed' },
    ],
  });
  const { stdout } = await run(unusable, 'doctor');
  expect(stdout).toMatch(/^ *fail.*sends nothing to notify.emails/im);
});
