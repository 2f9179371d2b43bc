// The replies that the page reads (cli/web/schemas.json), and the types that its modules share.
// Times are microseconds since 1970.

interface Reply {
  meta: { as_of: { position: number; now_usec: number } };
  warnings: { description: string }[];
}

interface ClusterReply extends Reply { name: string; user: string; generated: boolean; history_start_usec: number | null; time_zone: string }

interface Controller {
  name: string; address: string; role: string; voter: boolean; tie_breaker: boolean; version: string;
  position: number | null; leader_since_usec: number | null;
}
interface ControllerProblem { controller: string; text: string; remedy?: string; fault?: boolean }
interface ControllersReply extends Reply { has_leader: boolean; confirmed: boolean; problem: string; problems: ControllerProblem[]; controllers: Controller[] }

interface CurrentGpuUse { measured: number; percent: number; idle: number; idle_sec: number }
interface JobLabel { job_id: number; id: string; name: string; user: string; account: string; state: string }
interface Job extends JobLabel {
  reason: string; partition: string; priority: number; node_count: number; cpus: number; gpus: number; nodes: string;
  submit_usec: number; start_usec: number | null; end_usec: number | null; planned_start_usec: number | null; start_is_rough?: boolean;
  elapsed_sec: number; limit_sec: number | null; waiting: boolean; held_by_admin: boolean; restarts: number; borrowing?: boolean;
  idle_gpus?: IdleGpuMark; nodes_not_responding?: number;
  gpu_use?: CurrentGpuUse; gpus_idle?: number; checkpoint_sec?: number; deadline?: Deadline;
  /** The ID of the service that it is, or is a replica of. */
  service?: number; condition?: string; ready?: boolean;
  /** Present if it stands for a whole array or service. */
  group?: JobGroup;
}
interface Deadline { usec: number; cause: "time_limit" | "reservation" | "preemption" | "reclaim" }
interface JobGroup {
  tasks: string; replicas: number; running: number; pending: number; ready: number; completed: number; failed: number; cancelled: number;
  gpus: number; failed_tasks: string; size: number; held: number;
}
interface RerunReply extends Reply { array: number; complete: boolean; report: string }
interface Allocation { node: string; gres?: { name: string; index?: number[]; share?: { gpu?: number }[] }[] }
interface Holder extends JobLabel { allocations: Allocation[] }
interface HoldersReply extends Reply { jobs: Holder[]; gpu_use: { job: number; percent?: number }[] }
interface Budget { account: string; user: string; tres: string; limit_minutes: number; left_minutes: number; qos: string; partition: string }
interface QueueReply extends Reply {
  total: number; offset: number; running: number; pending: number; reasons: { reason: string; count: number }[]; jobs: Job[];
  troubled_services: Job[]; idle_jobs?: number;
}

type SpanKind = "job" | "planned" | "reserved" | "drained" | "down";
interface SpanJob extends JobLabel { cpus: number; gpus: number; cpu_list: string; gpu_indexes: number[] }
interface Span { kind: SpanKind; node: string; from_usec: number; to_usec: number | null; label?: string; gpu?: number; job?: SpanJob }
interface ChartRow { name: string; nodes: number; cpus: number; gpus: number; percent: Partial<Record<SpanKind, number[]>> }
interface ChartReply extends Reply { from_usec: number; to_usec: number; aggregated: boolean; rows: ChartRow[]; spans: Span[] }
interface Totals {
  running: number; pending: number; nodes: number; nodes_out: number; cpus: number; cpus_allocated: number;
  gpus: number; gpus_allocated: number; gpus_drained: number;
}
interface PlanReply extends ChartReply { totals: Totals }

interface StateChange {
  pos: number; time_usec: number; event: string; user: string; state: string; detail: string; count: number; last_time_usec: number;
  outage?: Outage;
}
interface Changes { change_count: number; changes: StateChange[] }
interface JobReply extends Reply, Changes {
  job: Job; qos: string; exit_code: number; signal: number; memory_mib: number; imported: boolean;
  deadline?: Deadline; rerun_as?: number;
}
type Outage = "" | "down" | "drained";
interface NodeReply extends Reply, Changes {
  node: {
    name: string; state: string; outage: Outage; reason: string; cpus: number; cpus_allocated: number; memory_mib: number;
    memory_allocated_mib: number; gres: string; gres_used: string; gpus: number; gpus_free: number; suspect: string;
    gpu_use?: CurrentGpuUse; gpu_devices: { state: GpuState; fault?: string }[]; gpu_drains: GpuDrain[]; topology: string;
  };
}
interface GpuDrain { index: number; reason: string; user: string; usec: number }
type GpuState = "free" | "allocated" | "reserved" | "unavailable" | "draining" | "allocated_down" | "drained" | "down" | "fault";
interface Gpu { index: number; state: GpuState; fault?: string; drain?: GpuDrain }

interface PartitionGpus { name: string; gpus: number; gpus_free: number; most_gpus_free: number }
interface NodesReply extends Reply { total: number; offset: number; nodes: NodeReply["node"][]; partitions: PartitionGpus[]; topology?: TopologyUnit[] }
interface TopologyUnit { name: string; nodes?: string; block?: boolean }
interface OptionalNumber { set: boolean; infinite: boolean; number: number }
interface Partition {
  name: string; default: boolean; partition: { state: string[] }; nodes: { configured: string }; cpus: { total: number };
  defaults: { time: OptionalNumber }; maximums: { time: OptionalNumber; nodes: OptionalNumber }; qos: { assigned: string };
  accounts: { allowed: string; deny: string };
}
interface Reservation {
  name: string; state: string; start_time: OptionalNumber; end_time: OptionalNumber; node_list: string; users: string; groups: string;
  accounts: string; flags: string[];
}
interface Share {
  name: string; parent: string; partition: string; type: string[]; shares: OptionalNumber; shares_normalized: OptionalNumber;
  effective_usage: number; usage: number; fairshare: { factor: number };
}
interface Quota {
  account: string; tres: string; quota: number; effective: number; used: number | null; borrowed: number | null; lent: number | null;
  homes: string | null;
}
interface UsersReply { users: { administrator_level: string[]; coordinators: { name: string }[] }[] }

interface Run {
  run: number; state: string; start_usec: number; end_usec: number | null; elapsed_sec: number; nodes: string; text: string;
  checkpoint_sec: number | null; lost_sec: number;
}
interface Step {
  id: string; label: string; name: string; state: string; nodes: string; tasks: number; start_usec: number; end_usec: number | null;
  exit_code: number; signal: number; max_rss_kib: number | null;
}
interface GpuUse {
  node: string; index: number; mean_percent: number | null; idle_sec: number | null; memory_peak_mib: number | null;
  interval_sec: number; series: (number | null)[];
}
interface RunDetails {
  number: number; elapsed_sec: number; memory_mib: number; max_rss_kib: number | null; step_count: number; steps: Step[]; gpus: GpuUse[];
  allocations: Allocation[];
}
interface RunReply extends Reply { stdout: string; stderr: string; has_script: boolean; run: RunDetails | null }
interface ScriptReply extends Reply { script: string; truncated: boolean }
interface OutputReply extends Reply { run: number; node: string; path: string; size: number; offset: number; base64: string }
interface OutputPiece extends OutputReply { bytes: Uint8Array }
/** A `run` of null is the latest, whichever that becomes. */
interface OutputSource { job: number; run: number | null; isStderr: boolean }
interface OutputTarget { job: number; run: number | null; hasStderr: boolean; hasEnded: boolean; isPast: boolean }
interface OutputSink { write(bytes: Uint8Array): void; mark(text: string): void }

interface ProviderReply { issuer?: string; client_id?: string; scope?: string }
interface ProviderLogin { issuer: string; clientId: string; tokenUrl: string; revocationUrl?: string; refreshToken: string; renewMsec: number }
interface Login { token: string; provider?: ProviderLogin }
interface LoginAttempt {
  state: string; nonce: string; verifier: string; hash: string; sendsIssuer: boolean; provider: ProviderLogin;
  settings: ProviderReply; mayNeedConsent: boolean;
}

interface EventId { pos: number; time_usec: number; cycle: number | null }
interface Obstacle {
  reason: string; never: boolean; text: string; remedy: string | null; remedy_is_certain: boolean; job_count: number;
  depends_on: number | null; jobs: { job_id: number; id: string; user: string | null }[];
}
interface Cause { reason: string; meaning: string | null; usec: number; blocking_jobs: number[] }
interface WaitPeriod { from_usec: number; to_usec: number | null; reason: string; event: EventId | null; obstacles: Obstacle[] }
interface RunPhase { phase: string; text: string }
interface WaitEvent { text: string; job_id: number | null; event: EventId }
interface WaitPart {
  cause: string; label: string; from_usec: number; usec: number; pos: number; text: string | null; job_id: number | null; id: string | null;
  origin: WaitEvent | null;
}
interface WaitStory { shares: WaitPart[]; timeline: WaitPart[] }
interface WhyReply extends Reply {
  likely_start_usec: number | null; story: WaitStory | null; phases: RunPhase[]; stalls: RunPhase[];
  job: { job_id: number; backfilled: boolean }; never: boolean; obstacles: Obstacle[]; last_failure: string | null;
  summary: string | null; idle_text?: string | null; stopped?: string | null; policy: string | null; utc_offset_sec: number;
  expected_start_usec: number | null; expected_nodes: string | null; causes: Cause[]; waited_usec: number;
  periods: WaitPeriod[]; started_by: EventId | null; runs: Run[]; estimated: boolean; incomplete: boolean; search_cut: boolean;
}

interface EventChange {
  action: string; object: string; name: string; job_id?: number; job_user?: string; job_name?: string;
  settings: { name: string; value: string | null; old?: string | null; is_time?: boolean }[];
}
interface LogEvent {
  pos: number; time_usec: number; kind: string; text: string; changes: EventChange[];
  user?: string; host?: string; by_node?: string; cycle?: number; refused?: { text: string };
}
interface EntryReply extends Reply { position: number | null; time_usec: number | null; omitted_changes: number; events: LogEvent[] }
interface TraceJob { job_id: number; id: string; user: string }
interface TraceFact { cause: string; text: string; nodes: string; node_count: number; jobs: TraceJob[]; job_count: number; time_usec?: number }
interface TracedAction { job?: TraceJob; starts: boolean; nodes: string; order: TraceFact[]; placement: TraceFact[]; gpus: TraceFact[]; victims: TraceFact[] }
interface DecisionTrace { position: number; time_usec: number; status: string; text: string; actions: TracedAction[]; omitted_actions: number }
interface TraceReply extends Reply { decisions: DecisionTrace[] }
interface AuditReply extends Reply { total: number; offset: number; acts: (LogEvent & { outcome: "done" | "asked" | "denied" })[] }

interface Usage { account: string; user: string; jobs: number; cpu_sec: number; gpu_sec: number; idle_gpu_sec: number; energy_joules: number | null }
interface UsageBranch extends Usage { is_user: boolean; parent: string; depth: number }
interface UsageReply extends Reply {
  has_capacity: boolean; ancestors: string[]; tree: UsageBranch[]; offset: number; total: number; cpu_series: number[]; gpu_series: number[];
  allocated: Usage; charged: Usage; capacity: Usage; down: Usage; maintenance: Usage; account_count: number; accounts: Usage[]; users: Usage[];
}

type IdleGpuMark = "warned" | "preemptible" | "preempted" | "reported";
interface Interruptions { runs: number; gpu_hours: number; lost_gpu_hours: number; resumed: number; mean_resume_usec: number | null }
interface InterruptionRow extends Interruptions { cause: string; account?: string; node?: string }
interface InterruptionsReply extends Reply, Interruptions { accounts: InterruptionRow[]; nodes: InterruptionRow[] }
interface Suspect {
  node: string; gpus: number[]; runs: number; failures: number; expected_failures: number; users: number; p_value: number; example_jobs: number[];
  drain_command: string;
}
interface SuspectsReply extends Reply { runs: number; failures: number; runs_left_out: number; suspects: Suspect[] }

interface Sample { mean: number; min: number; max: number }
interface WaitRange { without: Sample; with: Sample; difference: number; margin: number; effect: boolean }
interface Demand { cpu_hours: number; gpu_hours: number }
interface Waits { started: number; wait_sec: number }
interface WaitComparison { name: string; jobs: number; sooner: number; later: number; real: Waits; what_if: Waits; wait_mean_range?: WaitRange }
type Measure = "pending" | "cpus" | "gpus";
interface MovedJob {
  job_id: number; id: string; user: string; account: string; cpus: number; gpus: number; submit_usec: number;
  real: { start_usec: number }; what_if: { start_usec: number };
}
interface WhatIfReply extends Reply {
  from_usec: number; to_usec: number; all: WaitComparison; replays: number; refused: number; horizon_usec?: number; imported?: boolean;
  change_alone?: { sooner: number; later: number }; demand?: { earlier: Demand; later: Demand; grew: boolean };
  baseline?: { recorded: number; unchanged: Sample; replays: number; reproduced: boolean }; accounts: WaitComparison[];
  users: WaitComparison[]; shapes: WaitComparison[]; same_start: number; real: Record<Measure, number[]>; what_if: Record<Measure, number[]>; moved: MovedJob[];
}

type Params = Record<string, string | number | null | undefined>;
type Child = Node | string | number | null | undefined | false | Child[];
type JobAction = "Cancel" | "Hold" | "Release" | "Rerun";
type NodeAction = "Drain" | "Resume";
interface Column<T> { label: Child; cell: (row: T) => Child; kind?: "number" | "wide" | "text" | "time" }
interface Period { from: number; to: number }

/** The selected moment. `at` is the API's parameter, and null while the page is live. A poll is a refresh that nobody has asked for. */
interface Moment { at: string | null; usec: number; liveUsec: number; startUsec: number; isPoll: boolean }

/** A view keeps its element while it is open. `load` fills it for a moment, and is never called concurrently. */
interface View { title: string; element: HTMLElement; refreshMsec?: number; load(moment: Moment, params: URLSearchParams): Promise<void> }

/** A row of the timeline, and a span's place in it, in CSS pixels from the top of the first row. */
interface PlacedRow { row: ChartRow; y: number; height: number; gpuHeight: number }
interface Box { span: Span; y: number; height: number }
interface Layer { reply: ChartReply; boxes: Box[] }
interface Scene { rows: PlacedRow[]; height: number; past: Layer; future: Layer; momentUsec: number; isLive: boolean }
