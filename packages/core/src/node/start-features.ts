import { type Components, type Feature, roundMs, type Settings } from "../components/components.js";
import { AlarmMonitor } from "../features/alarm-monitor/alarm-monitor.js";
import { BusyLeaderRelief } from "../features/busy-leader.js";
import { DiskMonitor } from "../features/disk-monitor/disk-monitor.js";
import { expireLog } from "../features/expire-log.js";
import { RemovalDetector } from "../features/removal-detector.js";
import { type Joining, startJoining } from "../features/start-joining/start-joining.js";
import { StateChecker } from "../features/state-checker/state-checker.js";
import { Timekeeper } from "../features/timekeeper/timekeeper.js";
import { UnfitLeaderRelief } from "../features/unfit-leader.js";
import type { ResolvedDependencies } from "../options/dependencies.js";
import type { BackupReport } from "../types/backup.js";
import { exchangeReports } from "./exchange-reports.js";

/** The features that the node's calls and status use. */
export interface Features {
  readonly alarmMonitor: AlarmMonitor;
  readonly diskMonitor: DiskMonitor;
  readonly joining: Joining;
  readonly removal: RemovalDetector;
  readonly stateChecker: StateChecker;
  readonly timekeeper: Timekeeper;
  readonly backup: BackupReport;
}

/** Starts a node's background work, which runs until Raft stops. It connects the features. */
export function startFeatures(
  context: Settings<keyof ResolvedDependencies>,
  parts: Components,
): Features {
  const { group } = parts;
  const { polls } = context.dependencies;
  const backup: Features["backup"] = { position: null, refusal: null };
  const stateChecker = new StateChecker(context, parts);
  const removal = new RemovalDetector(context, parts);
  const timekeeper: Timekeeper = new Timekeeper(context, group, (member, time) =>
    reports.send(member, time),
  );
  const busyLeader = new BusyLeaderRelief(context, parts);
  const reports = exchangeReports(context.config, parts, {
    timekeeper,
    stateChecker,
    busyLeader,
    backup,
  });
  const alarmMonitor = new AlarmMonitor(context, group.alarms, parts.bootstrap);
  // The reports follow the features whose results they carry.
  const features: readonly Feature[] = [
    stateChecker,
    removal,
    timekeeper,
    busyLeader,
    new UnfitLeaderRelief(context, parts),
    reports,
    alarmMonitor,
  ];
  const runRound = (): void => {
    if (group.raft.stoppedBy !== null) return;
    polls.setTimer(roundMs, runRound);
    for (const feature of features) feature.runRound();
  };
  polls.setTimer(roundMs, runRound);
  // These wait for the disk or the network, so they use their own timers.
  const diskMonitor = new DiskMonitor(context, parts);
  expireLog(context, { ...parts, backup });
  const joining = startJoining(context, parts);
  return { alarmMonitor, diskMonitor, joining, removal, stateChecker, timekeeper, backup };
}
