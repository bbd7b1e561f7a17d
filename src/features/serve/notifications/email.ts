import type { Smtp } from '../../../config/smtp.ts';
import { getErrorMessage } from '../../../core/errors.ts';
import { withTimeLimit } from '../../../io/async/time-limit.ts';
import type { Receiver } from '../notify.ts';
import { NotificationFailed, NotificationRefused } from './channel.ts';
import { toEmail } from './formats.ts';

const IMPLICIT_TLS_PORT = 465;
const SUBMISSION_PORT = 587;

/** For each step of the dialogue. A whole mail gets four times as long. */
const STEP_TIMEOUT_MS = 15_000;

const REMEDY =
  'Check `notify.emails` and `notify.smtp`, including its `port` and `tls`. Then run `ledgerhold notify test --only emails`.';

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
    send: async (message, signal) => {
      const pass = await readPassword();
      const { createTransport } = await import('nodemailer');
      const transport = createTransport({
        host,
        port,
        secure: tls === 'implicit',
        requireTLS: tls === 'starttls',
        ignoreTLS: tls === 'none',
        ...(user !== undefined && pass !== undefined && { auth: { user, pass } }),
        dnsTimeout: STEP_TIMEOUT_MS,
        connectionTimeout: STEP_TIMEOUT_MS,
        greetingTimeout: STEP_TIMEOUT_MS,
        socketTimeout: STEP_TIMEOUT_MS,
      });
      const mail = { from, to: [...to], ...toEmail(message), headers: { 'Auto-Submitted': 'auto-generated' } };
      const sending = withTimeLimit((4 * STEP_TIMEOUT_MS) / 1000, signal, () => transport.sendMail(mail));
      const { rejected } = await sending.catch((cause: unknown) => {
        signal.throwIfAborted();
        const why = pass ? getErrorMessage(cause).replaceAll(pass, '…') : getErrorMessage(cause);
        const Failure = Object(cause).responseCode >= 500 ? NotificationRefused : NotificationFailed;
        throw new Failure(`${host}:${port} did not accept a mail: ${why.slice(0, 300)}`, REMEDY);
      });
      if (rejected.length === 0) return;
      const refusal = `${host}:${port} did not accept a mail for ${rejected.join(', ')}`;
      // Sending it again every minute would flood the others. So only a test fails for a single address.
      if (message.alarm === 'TEST') throw new NotificationRefused(refusal, REMEDY);
      warn?.(`${refusal}. ${REMEDY}`);
    },
  };
}
