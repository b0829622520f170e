// A dashboard file, composed of Grafana's published types. Grafana leaves a panel's options open,
// so this file ties them to the panel's type. A new type of panel needs a line in `Panels`.
import type * as common from '@grafana/schema';
import type * as raw from '@grafana/schema/dist/types/raw/dashboard/x/dashboard_types.gen';
import type * as stat from '@grafana/schema/dist/esm/raw/composable/stat/panelcfg/x/StatPanelCfg_types.gen';
import type * as states from '@grafana/schema/dist/esm/raw/composable/statetimeline/panelcfg/x/StateTimelinePanelCfg_types.gen';
import type * as table from '@grafana/schema/dist/esm/raw/composable/table/panelcfg/x/TablePanelCfg_types.gen';
import type * as series from '@grafana/schema/dist/esm/raw/composable/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen';

/** `T` as it is written in JSON, where a string enum is one of its values. */
type Json<T> = T extends string ? `${T}` : T extends object ? { [Key in keyof T]: Json<T[Key]> } : T;

/** The package has no type for Prometheus queries, so only their common keys are checked. */
type Query = common.DataQuery & Record<string, unknown>;

type Panel<Type, Options, Custom> = Omit<raw.Panel, 'type' | 'options' | 'fieldConfig' | 'targets'> & {
  type: Type;
  options: Options;
  fieldConfig: Omit<raw.FieldConfigSource, 'defaults'> & {
    defaults: Omit<raw.FieldConfig, 'custom'> & { custom: Custom };
  };
  targets: Query[];
};

type Panels =
  | raw.RowPanel
  | Panel<'stat', stat.Options, Record<string, never>>
  | Panel<'state-timeline', states.Options, states.FieldConfig>
  | Panel<'table', table.Options, table.FieldConfig>
  | Panel<'timeseries', series.Options, series.FieldConfig>;

export type Dashboard = Json<Omit<raw.Dashboard, 'panels'> & { panels: Panels[] }>;
