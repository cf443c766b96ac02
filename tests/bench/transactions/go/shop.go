// The benchmark's service as a Go plugin. See shop.cpp.
package main

import (
	"log"
	"strconv"
	"strings"
	"time"

	"raftcs/service"
)

type (
	tx   = *service.Tx
	none = service.None

	account struct {
		ID, Branch, Opened, Cents int
		Owner, Email              string
	}
	payment struct{ Source, Target, Cents, Made int }
	site    struct {
		Tax, Ytd, NextOrder            int
		Name, Street, City, State, Zip string
	}
	customer struct {
		Discount, Since, CreditLimit, Balance, Ytd, Payments, Deliveries int
		First, Last, Street, City, State, Zip, Phone, Credit, Data       string
	}
	item struct {
		Price, Image int
		Name, Data   string
	}
	supply struct {
		Quantity, Ytd, Orders, Remote                                              int
		Dist0, Dist1, Dist2, Dist3, Dist4, Dist5, Dist6, Dist7, Dist8, Dist9, Data string
	}
	order struct{ Customer, Made, Carrier, Lines int }
	line  struct {
		Item, Supplier, Delivered, Quantity, Amount int
		Dist                                        string
	}

	districtKey struct{ W, D int }
	customerKey struct{ W, D, Customer int }
	stockKey    struct{ W, Item int }
	orderKey    struct{ W, D, Order int }
	lineKey     struct{ W, D, Order, Number int }

	idRange   struct{ First, End int }
	orderArgs struct {
		W, D, C            int
		Wanted, Quantities []int
	}
)

var (
	shop        = &service.TableService{ID: "org.example.shop", Timeout: time.Minute}
	accounts    = service.NewTable[int, account](shop, "accounts")
	history     = service.NewTable[int, payment](shop, "history")
	warehouses  = service.NewTable[int, site](shop, "warehouses")
	districts   = service.NewTable[districtKey, site](shop, "districts")
	customers   = service.NewTable[customerKey, customer](shop, "customers")
	items       = service.NewTable[int, item](shop, "items")
	stock       = service.NewTable[stockKey, supply](shop, "stock")
	orders      = service.NewTable[orderKey, order](shop, "orders")
	undelivered = service.NewTable[orderKey, bool](shop, "undelivered")
	lines       = service.NewTable[lineKey, line](shop, "lines")
)

func (s *supply) dist(d int) string {
	return [...]string{s.Dist0, s.Dist1, s.Dist2, s.Dist3, s.Dist4,
		s.Dist5, s.Dist6, s.Dist7, s.Dist8, s.Dist9}[d]
}

func pad(number, length int) string {
	digits := strconv.Itoa(number)
	return strings.Repeat("x", length-len(digits)) + digits
}

func transfer(tx tx, a struct{ ID, Source, Target, Cents int }) (none, error) {
	payer := accounts.Get(tx, a.Source)
	if payer.Cents < a.Cents {
		return none{}, service.Refuse(1, "no funds")
	}
	payer.Cents -= a.Cents
	accounts.Get(tx, a.Target).Cents += a.Cents
	history.Put(tx, a.ID, payment{a.Source, a.Target, a.Cents, int(time.Now().Unix())})
	return none{}, nil
}

func newOrder(tx tx, a orderArgs) (int, error) {
	district := districts.Get(tx, districtKey{a.W, a.D})
	key, tax := orderKey{a.W, a.D, district.NextOrder}, warehouses.Get(tx, a.W).Tax+district.Tax
	district.NextOrder++
	discount := customers.Get(tx, customerKey{a.W, a.D, a.C}).Discount
	orders.Put(tx, key, order{a.C, int(time.Now().Unix()), 0, len(a.Wanted)})
	undelivered.Put(tx, key, true)
	sum := 0
	for n, id := range a.Wanted {
		quantity := a.Quantities[n]
		amount := quantity * items.Get(tx, id).Price
		held := stock.Get(tx, stockKey{a.W, id})
		if held.Quantity < quantity+10 {
			held.Quantity += 91
		}
		held.Quantity -= quantity
		held.Ytd += quantity
		held.Orders++
		lines.Put(tx, lineKey{a.W, a.D, key.Order, n},
			line{id, a.W, 0, quantity, amount, held.dist(a.D)})
		sum += amount
	}
	return sum * (100 - discount) * (100 + tax) / 10000, nil
}

func balance(tx tx, a struct{ ID int }) (int, error) { return accounts.Get(tx, a.ID).Cents, nil }

func page(tx tx, a struct{ First int }) ([]account, error) {
	rows, _ := accounts.Scan(tx, service.Range{Start: a.First}).Page(100)
	return rows, nil
}

func filteredPage(tx tx, a struct{ First int }) (found []account, _ error) {
	for rows := accounts.Scan(tx, service.Range{Start: a.First}); len(found) < 100 && rows.Next(); {
		if rows.Row.Cents > 0 {
			found = append(found, *rows.Row)
		}
	}
	return found, nil
}

func total(tx tx, _ none) (cents int, _ error) {
	for rows := accounts.Scan(tx, service.Range{}); rows.Next(); {
		cents += rows.Row.Cents
	}
	return cents, nil
}

func fillAccounts(tx tx, a idRange) (none, error) {
	for n := a.First; n < a.End; n++ {
		accounts.Put(tx, n, account{n, n % 100, 1700000000, 1000000, pad(n, 16), pad(n, 24)})
	}
	return none{}, nil
}

func fillStock(tx tx, a districtKey) (none, error) {
	for n := a.D * 1000; n < (a.D+1)*1000; n++ {
		d := pad(n, 24)
		stock.Put(tx, stockKey{a.W, n}, supply{50, 0, 0, 0, d, d, d, d, d, d, d, d, d, d, pad(n, 40)})
	}
	return none{}, nil
}

func newSite(n int) site {
	return site{n, 0, 0, pad(n, 10), pad(n, 30), pad(n, 15), "xx", pad(n, 9)}
}

func fillDistrict(tx tx, a districtKey) (none, error) {
	if a.D == 0 {
		warehouses.Put(tx, a.W, newSite(a.W))
	}
	districts.Put(tx, a, newSite(a.D))
	for n := 0; n < 100; n++ {
		customers.Put(tx, customerKey{a.W, a.D, n}, customer{n % 50, 1700000000, 5000000, 0, 0, 0, 0,
			pad(n, 12), pad(n, 16), pad(n, 30), pad(n, 15), "xx", pad(n, 9), pad(n, 16), "GC",
			pad(n, 400)})
	}
	if a.W == 0 {
		for n := a.D * 1000; n < (a.D+1)*1000; n++ {
			items.Put(tx, n, item{100 + n, n, pad(n, 20), pad(n, 40)})
		}
	}
	return none{}, nil
}

func auditBank(tx tx, a idRange) ([]int, error) {
	var cents, weighted, transfers, moved int
	keys := service.Range{Start: a.First, Stop: a.End}
	for rows := accounts.Scan(tx, keys); rows.Next(); {
		cents += rows.Row.Cents
		weighted += rows.Row.ID * rows.Row.Cents
	}
	for rows := history.Scan(tx, keys); rows.Next(); {
		transfers++
		moved += (rows.Row.Target - rows.Row.Source) * rows.Row.Cents
	}
	return []int{cents, weighted, transfers, moved}, nil
}

func auditDistrict(tx tx, a districtKey) ([]int, error) {
	var lineCount, waiting, amount, sold, stockOrders int
	keys := service.Range{Prefix: a}
	for rows := orders.Scan(tx, keys); rows.Next(); {
		lineCount += rows.Row.Lines
	}
	for rows := undelivered.Scan(tx, keys); rows.Next(); {
		waiting++
	}
	for rows := lines.Scan(tx, keys); rows.Next(); {
		amount += rows.Row.Amount
	}
	keys = service.Range{Start: stockKey{a.W, a.D * 1000}, Stop: stockKey{a.W, (a.D + 1) * 1000}}
	for rows := stock.Scan(tx, keys); rows.Next(); {
		sold += rows.Row.Ytd * (100 + rows.Key.Item)
		stockOrders += rows.Row.Orders
	}
	return []int{districts.Get(tx, a).NextOrder, lineCount, waiting, amount, sold, stockOrders}, nil
}

func main() {
	service.TableCommand(shop, "transfer", transfer)
	service.TableCommand(shop, "new_order", newOrder)
	service.TableQuery(shop, "balance", balance)
	service.TableQuery(shop, "page", page)
	service.TableQuery(shop, "filtered_page", filteredPage)
	service.TableQuery(shop, "total", total)
	service.TableCommand(shop, "fill_accounts", fillAccounts)
	service.TableCommand(shop, "fill_stock", fillStock)
	service.TableCommand(shop, "fill_district", fillDistrict)
	service.TableQuery(shop, "audit_bank", auditBank)
	service.TableQuery(shop, "audit_district", auditDistrict)
	log.Fatal(service.Serve(shop))
}
