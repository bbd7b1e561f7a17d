import type { ECSClient } from '@aws-sdk/client-ecs';
import type { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { type DumpTaskPlacement } from '#aws/sets/dump-captures.ts';
import { type LambdaStorage } from '#aws/sets/lambda-captures.ts';
import type { RdsDeps } from '#aws/snapshots/source.ts';
import type { Probe } from '#core/aws/probe.ts';
import type { CaptureOrder, Journal } from '#core/ports.ts';
import { type Http, type HttpSettings } from '#io/http/http.ts';
import type { OutboundAllowlist } from '#io/http/http-guard.ts';
import type { TokenCache } from '#io/http/token-cache.ts';

/** The AWS clients and deployment settings that captures need. */
export interface CaptureDeps extends LambdaStorage, RdsDeps {
  readonly secrets: SecretsManagerClient;
  /** Creates an HTTP client that may call only the servers in `outbound`. Default: `createGuardedHttp`. */
  readonly http?: (outbound: OutboundAllowlist, settings?: HttpSettings) => Http;
  /** Returns undefined if the node has no probe. */
  readonly findProbe?: (order: CaptureOrder) => Probe | undefined;
  /** Default: each capture requests its own token. */
  readonly getTokenCache?: (order: CaptureOrder) => TokenCache;
  readonly ecs: ECSClient;
  /** For the failures that do not fail the capture. */
  readonly journal?: Journal;
  /** Where the node's dump tasks run. Undefined if it has none. */
  readonly place: DumpTaskPlacement | undefined;
}
