// Package suite names the module whose tests run.py runs, so that "go mod tidy" keeps it.
package suite

import _ "github.com/redis/go-redis/v9"
