import { hostname } from 'node:os';
import type { NodemailerError } from 'nodemailer';
import type { Smtp } from '#config/sections/smtp.ts';
import { getErrorMessage } from '#core/errors.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { NotificationFailed, NotificationRefused } from './channel.ts';
import { toEmail } from './formats.ts';
import type { Receiver } from './notify.ts';

const IMPLICIT_TLS_PORT = 465;
const SUBMISSION_PORT = 587;

/** For each step of the dialogue. A whole mail gets four times as long. */
const STEP_TIMEOUT_MS = 15_000;

const REMEDY =
  'Check `notify.emails` and `notify.smtp`, including its `port` and `tls`. Then run `ledgerhold notify test --only emails`.';

/** Strict relays refuse a greeting that is no full domain name, or that names the loopback interface. */
export function chooseGreeting(machine: string, from: string): string {
  const isFullName = /^[a-z\d-]+(?:\.[a-z\d-]+)*\.[a-z][a-z\d-]*$/i.test(machine);
  return isFullName && !/^localhost|\.local(?:domain|host)?$/i.test(machine) ? machine : from.replace(/.*@/, '');
}

const isPermanent = ({ responseCode = 0 }: NodemailerError): boolean => responseCode >= 500;

/** Sends one mail to all addresses. TLS is required and verified, unless the config turns it off. */
export function createEmailReceiver(
  { host, from, user, ...smtp }: Smtp,
  to: readonly string[],
  readPassword: () => Promise<string | undefined>,
  warn?: (line: string) => void,
): Receiver {
  const tls = smtp.tls ?? (smtp.port === IMPLICIT_TLS_PORT ? 'implicit' : 'starttls');
  const port = smtp.port ?? (tls === 'implicit' ? IMPLICIT_TLS_PORT : SUBMISSION_PORT);
  return {
    name: 'the mail server',
    recipients: to,
    send: async (message, signal, delivery) => {
      const pass = await readPassword();
      const { createTransport } = await import('nodemailer');
      const transport = createTransport({
        host,
        port,
        name: chooseGreeting(hostname(), from),
        secure: tls === 'implicit',
        requireTLS: tls === 'starttls',
        ignoreTLS: tls === 'none',
        ...(user !== undefined && pass !== undefined && { auth: { user, pass } }),
        dnsTimeout: STEP_TIMEOUT_MS,
        connectionTimeout: STEP_TIMEOUT_MS,
        greetingTimeout: STEP_TIMEOUT_MS,
        socketTimeout: STEP_TIMEOUT_MS,
      });
      const recipients = [...(delivery?.to ?? to)];
      const mail = { from, to: recipients, ...toEmail(message), headers: { 'Auto-Submitted': 'auto-generated' } };
      const sending = withTimeLimit((4 * STEP_TIMEOUT_MS) / 1000, signal, () => transport.sendMail(mail));
      const { rejectedErrors = [] } = await sending.catch((cause: NodemailerError) => {
        signal.throwIfAborted();
        // The other addresses have their own mail, so these are refused like a part of one.
        if (recipients.length < to.length && cause.rejectedErrors?.every(isPermanent)) return cause;
        const why = pass ? getErrorMessage(cause).replaceAll(pass, '…') : getErrorMessage(cause);
        const Failure = isPermanent(cause) ? NotificationRefused : NotificationFailed;
        throw new Failure(`${host}:${port} did not accept a mail: ${why.slice(0, 300)}`, REMEDY);
      });
      if (rejectedErrors.length === 0) return;
      const rejected = rejectedErrors.map((error) => `${error.recipient}${isPermanent(error) ? '' : ' (deferred)'}`);
      const refusal = `${host}:${port} did not accept a mail for ${rejected.join(', ')}`;
      if (message.alarm === 'TEST') throw new NotificationRefused(refusal, REMEDY);
      warn?.(`${refusal}. ${rejectedErrors.some(isPermanent) ? REMEDY : 'It is sent again later.'}`);
      for (const error of rejectedErrors.filter((each) => !isPermanent(each))) {
        // The envelope has each domain in lower case.
        const recipient = recipients.find((each) => each.toLowerCase() === error.recipient?.toLowerCase());
        if (recipient !== undefined) delivery?.onDeferred(recipient);
      }
    },
  };
}
