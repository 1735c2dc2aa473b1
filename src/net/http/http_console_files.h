/* http_console_files.h -- the files of the console (src/console), as they are in the program.
 *
 *     CONSOLE_FILE(id, "path", "file", "content type")
 *
 * Included where CONSOLE_FILE is defined; no include guard on purpose.
 */
CONSOLE_FILE(PAGE, "/", "page.html", "text/html; charset=utf-8")
CONSOLE_FILE(STYLE, "/console/style.css", "style.css", "text/css; charset=utf-8")
CONSOLE_FILE(ICON, "/console/icon.svg", "icon.svg", "image/svg+xml")
CONSOLE_FILE(MAIN, "/console/main.js", "main.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(NODE, "/console/node.js", "node.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(BYTES, "/console/bytes.js", "bytes.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(PARTS, "/console/parts.js", "parts.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(PULSE, "/console/pulse.js", "pulse.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(VERDICT, "/console/verdict.js", "verdict.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(CHARTS, "/console/charts.js", "charts.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(CLUSTER, "/console/cluster.js", "cluster.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(SHARDS, "/console/shards.js", "shards.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(KEYS, "/console/keys.js", "keys.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(VALUES, "/console/values.js", "values.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(DOCUMENT, "/console/document.js", "document.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(SERIES, "/console/series.js", "series.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(INDEXES, "/console/indexes.js", "indexes.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(COMMAND, "/console/command.js", "command.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(ACTIVITY, "/console/activity.js", "activity.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(MEMORY, "/console/memory.js", "memory.js", "text/javascript; charset=utf-8")
CONSOLE_FILE(BACKUP, "/console/backup.js", "backup.js", "text/javascript; charset=utf-8")
