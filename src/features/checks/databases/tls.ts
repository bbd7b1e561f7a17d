import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import type { Connection } from '#io/postgres/connection.ts';

/** Warns if a remote server's certificate is not verified: a password and the ledger's keys cross this connection. */
export function checkRemoteTlsVerification(component: string, { host, via, sslMode }: Connection): CheckFinding[] {
  const local = via.length > 0 || host.startsWith('/') || /^(localhost|127\..*|::1)$/.test(host);
  if (local || sslMode.startsWith('verify')) return [];
  const text = `${component}: the server at ${host} is not verified (sslmode ${sslMode})`;
  return [
    toWarnFinding('SERVER_UNVERIFIED', text, 'Give sslRootCert. Without it somebody in between could read the dump.'),
  ];
}
