package libraries

import (
	"context"
	"testing"
	"time"

	"driftlock/sim"
	"driftlock/sim/simpg"
	"driftlock/sim/simtest"

	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"
	"gorm.io/gorm/logger"
)

const dsn = "postgres://app:secret@db/shop"

type Product struct {
	gorm.Model
	Stock int
}

type Order struct{ gorm.Model }

// withGORM calls f with a connection that it closes afterwards. GORM's own ping would have no deadline.
func withGORM(dsn string, f func(*gorm.DB) error) error {
	db, err := gorm.Open(postgres.Open(dsn), &gorm.Config{Logger: logger.Discard, DisableAutomaticPing: true})
	if pool, noPool := db.DB(); noPool == nil {
		defer pool.Close()
	}
	if err != nil {
		return err
	}
	return f(db)
}

func migrateShop(dsn string) error {
	return withGORM(dsn, func(db *gorm.DB) error {
		if err := db.AutoMigrate(&Product{}, &Order{}); err != nil {
			return err
		}
		return db.Create(&Product{Stock: 1}).Error
	})
}

func sellsOne(t *testing.T, locking ...clause.Expression) {
	needPostgres(t)
	simtest.Check(t, sim.Service(), func(p *sim.Process) {
		p.Cleanup(func() {
			if orders := simpg.Query(p, "db", "TABLE orders"); len(orders) > 1 {
				p.Fatalf("%d orders for one product", len(orders))
			}
		})
		ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
		defer cancel()
		withGORM(dsn, func(db *gorm.DB) error {
			return db.WithContext(ctx).Transaction(func(tx *gorm.DB) error {
				var product Product
				if err := tx.Clauses(locking...).First(&product, "stock > 0").Error; err != nil {
					return err
				}
				time.Sleep(time.Second)
				tx.Model(&product).Update("stock", product.Stock-1)
				return tx.Create(&Order{}).Error
			})
		})
	}, simpg.Host(t, "db", migrateShop))
}

func TestGORM(t *testing.T) {
	sellsOne(t, clause.Locking{Strength: "UPDATE"})
}

func TestGORMWithoutLocking(t *testing.T) {
	meantToFail(t)
	sellsOne(t)
}
