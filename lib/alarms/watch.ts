import { Construct } from 'constructs';
import { getDashboardName } from '../../src/core/aws/deployed-names.ts';
import type { ResourceProps } from '../props.ts';
import type { Storage } from '../storage/storage.ts';
import { AlarmTopics, type Listeners } from './topics.ts';
import { Watchdog } from './watchdog.ts';

export interface WatchProps {
  readonly storage: Storage;
  readonly listeners: Listeners;
  /** The topics of your own app. Default: new ones. */
  readonly own?: ResourceProps | undefined;
}

/** The watchdog of a network and the topics of its alarms. */
export class Watch extends Construct {
  readonly watchdog: Watchdog;
  readonly topics: AlarmTopics;

  constructor(scope: Construct, id: string, { storage, listeners, own }: WatchProps) {
    super(scope, id);
    this.watchdog = new Watchdog(this, storage);
    this.topics = new AlarmTopics(this, 'Topics', storage.network, listeners, own);
    this.topics.dashboardName = getDashboardName(storage.network, storage.namedRegion);
  }
}
